# SPDX-License-Identifier: GPL-3.0-or-later
# bash completion for holdfast(8); installed as /usr/share/bash-completion/completions/holdfast

_holdfast_names() {	# group | resource | monitor | site | volume | server; queries the daemon
	holdfast "$1" list 2>/dev/null | awk 'NR > 1 { print $1 }'
}

_holdfast() {
	local cur=${COMP_WORDS[COMP_CWORD]} prev=${COMP_WORDS[COMP_CWORD-1]}
	local common="--json --socket --host -h --no-color --help"
	local words=() word skip='' options='' view='' i
	COMPREPLY=()

	# Collect the non-option arguments before the cursor.
	for ((i = 1; i < COMP_CWORD; i++)); do
		word=${COMP_WORDS[i]}
		if [[ $skip ]]; then
			skip=
		else
			case $word in
			--socket|--address|--standby|--data-directory|--keep-for|--host|-h|--output|-o|--timeout|--since|--lines|-n|--severity|--event|--server|--by|--monitor|--config|--log|--down|--cut|--leave|--fail|--program-time|--for|--state|--save|--name|--cluster|--nodes|--keep|--ip|--arbiter|--bmc|--bmc-user|--bmc-protocol|--bmc-pin|--bmc-system|--bmc-password)
				[[ $word = -n && ${words[0]-} = status ]] || skip=1 ;;
			-*) view=$word ;;
			*) words+=("$word") ;;
			esac
		fi
	done

	case $prev in
	--bmc-protocol) mapfile -t COMPREPLY < <(compgen -W "redfish ipmi" -- "$cur"); return ;;
	--socket|--output|-o|--bmc-password|--code) mapfile -t COMPREPLY < <(compgen -f -- "$cur"); return ;;
	--severity) mapfile -t COMPREPLY < <(compgen -W "info notice warning error" -- "$cur"); return ;;
	--server|--standby|--host|-h|--keep) mapfile -t COMPREPLY < <(compgen -W "$(_holdfast_names server)" -- "$cur"); return ;;
	--timeout|--since|--lines|--event) return ;;
	-n) [[ ${words[0]-} = status ]] || return ;;
	esac

	case "${words[0]-} ${words[1]-}" in
	"status "*) options="--summary --groups --heartbeats --monitors --info --cl --sv --hb --grp --rsc --mon --xcl --vol --detail --local --long --watch -s -g -n -m -i" ;;
	"setup "*) options="--cluster --ip --arbiter --nodes --bmc --bmc-user --bmc-password --bmc-protocol --bmc-pin --bmc-system --yes -y" ;;
	"join "*) options="--code --bmc --bmc-user --bmc-password --bmc-protocol --bmc-pin --bmc-system --yes -y" ;;
	"node remove") options="--yes -y" ;;
	"node add"|"node replace"|"group list"|"server list"|"resource list"|"monitor list"|"volume list"|"volume snapshots"|"toratio show") ;;
	"volume create") options="--wait --timeout --nodes --thin --volume-group" ;;
	"volume snapshot") options="--wait --timeout --delete --mount --keep-for" ;;
	"volume move") options="--wait --timeout --yes -y" ;;
	"volume restore") options="--wait --timeout --yes -y" ;;
	"volume delete") options="--wait --timeout --purge --yes -y" ;;
	"volume promote") options="--wait --timeout --accept-data-loss" ;;
	"volume heal") options="--wait --timeout --keep --accept-data-loss" ;;
	"volume pair") options="--wait --timeout --key --mode --when-cut --overwrite" ;;
	"volume switch") options="--wait --timeout --accept-data-loss" ;;
	"volume unpair") options="--wait --timeout --yes -y" ;;
	"volume "*) options="--wait --timeout" ;;
	"postgres create") options="--address --standby --data-directory --yes -y" ;;
	"postgres promote") options="--wait --timeout --accept-data-loss" ;;
	"site pair") options="--key" ;;
	"site list"|"site status"|"site failover") ;;
	"site switch"|"site demote") options="--wait --timeout" ;;
	"site promote") options="--wait --timeout --accept-data-loss" ;;
	"site remove") options="--yes -y" ;;
	"resource start"|"monitor "*) options="--wait --timeout --server" ;;
	"server start"|"cluster start"|"cluster suspend"|"cluster resume") options="--wait --timeout" ;;
	"server "*) options="--wait --timeout --force --yes -y" ;;
	"cluster "*) options="--wait --timeout --yes -y" ;;
	"group "*|"resource stop"|"toratio "*) options="--wait --timeout" ;;
	"events "*) options="--follow --since --lines --severity -f -n" ;;
	"explain "*) options="--event --list --detail" ;;
	"fence status") options="--long --watch" ;;
	"fence test") options="--power-cycle --level --yes -y --timeout" ;;
	"fence on") options="--timeout" ;;
	"fence off"|"fence reset"|"fence cycle") options="--yes -y --timeout" ;;
	"fence history") options="--lines -n --detail" ;;
	"fence confirm") options="--i-checked-that-it-is-off" ;;
	"import "*) options="--output --stopped" ;;
	"beside "*) options="--for --run-checks" ;;
	"changeover "*) options="--back --dry-run --yes -y" ;;
	"simulate "*) options="--down --cut --leave --fail --move --start --stop --config --program-time --for --state --save" ;;
	"script run") options="--timeout --log" ;;
	"drill "*) options="--by --monitor --back --force --yes --timeout" ;;
	"may reboot") options="--take --release --wait --timeout" ;;
	"config check") options="--print --allow-missing-disks" ;;
	"config apply") options="--yes -y --stop-groups --leave-running --dry-run --offline --config" ;;
	"config export") options="--yes -y" ;;
	"disk init") options="--name --cluster --force" ;;
	"keygen "*) options="--rotate" ;;
	" ") options="--version" ;;
	esac
	if [[ $cur = -* ]]; then
		mapfile -t COMPREPLY < <(compgen -W "$options $common" -- "$cur")
		return
	fi

	word=
	case "${#words[@]} ${words[*]:0:2}" in
	"0 ") word="status setup join node group resource monitor volume postgres site server cluster toratio events explain fence simulate drill may script config disk import beside changeover keygen version help" ;;
	"1 node") word="add remove replace" ;;
	"2 node remove"|"2 node replace") word=$(_holdfast_names server) ;;
	"1 group") word="start stop move list" ;;
	"1 resource") word="start stop list" ;;
	"1 monitor") word="suspend resume fail unfail list" ;;
	"1 volume") word="create list resize move snapshot snapshots delete restore promote heal pair pause resume switch unpair" ;;
	"1 postgres") word="create list promote" ;;
	"2 postgres list"|"2 postgres promote") word=$(_holdfast_names postgres) ;;
	"3 postgres promote") word=$(_holdfast_names server) ;;
	"1 site") word="status switch promote demote failover pair list remove" ;;
	"1 server") word="start stop shutdown reboot list" ;;
	"1 cluster") word="start stop suspend resume shutdown reboot" ;;
	"1 toratio") word="set reset show" ;;
	"1 script") word="run" ;;
	"1 may") word="reboot" ;;
	"1 fence") word="status test off on reset cycle history confirm" ;;
	"1 status")
		case $view in
		--sv) word=$(_holdfast_names server) ;;
		--grp) word=$(_holdfast_names group) ;;
		--rsc) word=$(_holdfast_names resource) ;;
		--mon) word=$(_holdfast_names monitor) ;;
		--vol) word=$(_holdfast_names volume) ;;
		esac ;;
	"1 config") word="check apply export diff show" ;;
	"1 disk") word="init status dump wipe" ;;
	"1 help") word="status setup join node group resource monitor volume site server cluster toratio events explain fence simulate drill may script config disk import beside changeover keygen version" ;;
	"1 explain"|"1 drill"|[1-9]" changeover"*|"2 group "*) word=$(_holdfast_names group) ;;
	"2 resource "*) word=$(_holdfast_names resource) ;;
	"2 monitor "*) word=$(_holdfast_names monitor) ;;
	"2 volume create") return ;;
	"2 volume "*) word=$(_holdfast_names volume) ;;
	"2 site failover") word="on off" ;;
	"2 site remove") word=$(_holdfast_names site) ;;
	"2 server "*|"2 fence "*|"2 config diff"|"2 may reboot"|"3 group start"|"3 group move"|"3 volume promote"|"3 volume move"|"4 volume move") word=$(_holdfast_names server) ;;
	"1 keygen"|[1-9]" import"*|[1-3][0-9]" import"*|[1-9]" beside"*|[1-3][0-9]" beside"*|"2 disk "*|"2 config check"|"2 config apply"|"2 config export") mapfile -t COMPREPLY < <(compgen -f -- "$cur"); return ;;
	*) return ;;
	esac
	mapfile -t COMPREPLY < <(compgen -W "$word" -- "$cur")
}

complete -F _holdfast holdfast
