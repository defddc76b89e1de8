# SPDX-License-Identifier: GPL-3.0-or-later
# fish completion for holdfast-witness(8); installed as /usr/share/fish/vendor_completions.d/holdfast-witness.fish

complete -c holdfast-witness -f
complete -c holdfast-witness -n __fish_use_subcommand -a 'run add remove status'
complete -c holdfast-witness -n '__fish_seen_subcommand_from add' -F
complete -c holdfast-witness -l state-dir -r -F -d 'state directory'
complete -c holdfast-witness -l port -x -d 'UDP port of the service'
complete -c holdfast-witness -l listen -x -d 'local address of the service'
complete -c holdfast-witness -l json -d 'print JSON'
complete -c holdfast-witness -s V -l version -d 'print the version'
complete -c holdfast-witness -s h -l help -d 'show help'
