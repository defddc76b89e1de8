# SPDX-License-Identifier: GPL-3.0-or-later
# fish completion for holdfast(8); installed as /usr/share/fish/vendor_completions.d/holdfast.fish
# The candidates come from the command table of holdfast itself (cli/complete.c).

function __holdfast_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -e words[1]
    set -l candidates (holdfast __complete $words "$current" 2>/dev/null)
    if test "$candidates[1]" = :files
        __fish_complete_path "$current"
    else
        string join \n -- $candidates
    end
end

complete -c holdfast -f -a '(__holdfast_complete)'
