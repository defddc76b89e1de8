# SPDX-License-Identifier: GPL-3.0-or-later
# bash completion for holdfast(8); installed as /usr/share/bash-completion/completions/holdfast
# The candidates come from the command table of holdfast itself (cli/complete.c).

_holdfast() {
	mapfile -t COMPREPLY < <(holdfast __complete "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null | cut -f1)
	if [[ ${COMPREPLY[0]-} = :files ]]; then
		compopt -o filenames 2>/dev/null
		mapfile -t COMPREPLY < <(compgen -f -- "${COMP_WORDS[COMP_CWORD]#=}")
	fi
}

complete -F _holdfast holdfast
