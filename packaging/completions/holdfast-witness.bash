# SPDX-License-Identifier: GPL-3.0-or-later
# bash completion for holdfast-witness(8); installed as /usr/share/bash-completion/completions/holdfast-witness

_holdfast_witness() {
	local cur=${COMP_WORDS[COMP_CWORD]} state=${HOLDFAST_WITNESS_STATE_DIR:-/var/lib/holdfast-witness}
	COMPREPLY=()
	case ${COMP_WORDS[COMP_CWORD-1]} in
	--state-dir) mapfile -t COMPREPLY < <(compgen -d -- "$cur") ;;
	--port|--listen) ;;
	add) mapfile -t COMPREPLY < <(compgen -f -- "$cur") ;;
	remove) mapfile -t COMPREPLY < <(cd "$state" 2>/dev/null && compgen -d -- "$cur") ;;
	*) mapfile -t COMPREPLY < <(compgen -W "run add remove status --state-dir --port --listen --json --version --help" -- "$cur") ;;
	esac
}
complete -o filenames -F _holdfast_witness holdfast-witness
