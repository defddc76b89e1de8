# SPDX-License-Identifier: GPL-3.0-or-later
# fish completion for holdfast-rest(8); installed as /usr/share/fish/vendor_completions.d/holdfast-rest.fish

complete -c holdfast-rest -f
complete -c holdfast-rest -s c -l config -r -F -d 'settings file'
complete -c holdfast-rest -l debug -d 'enable debug logging'
complete -c holdfast-rest -l check -d 'check the settings'
complete -c holdfast-rest -l print -d 'print all settings'
complete -c holdfast-rest -l json -d 'use JSON output for --check and --print'
complete -c holdfast-rest -s V -l version -d 'print the version'
complete -c holdfast-rest -s h -l help -d 'show help'
