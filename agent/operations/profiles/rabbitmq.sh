# shellcheck shell=sh
# SPDX-License-Identifier: GPL-3.0-or-later
# Tests whether RabbitMQ finds its data on another host (holdfast-profile(5), "durability").
set -eu

config=/etc/rabbitmq/rabbitmq-env.conf definitions=/root/rabbitmq-definitions.json
if ! { systemctl show --property=Environment --value "$1" | tr ' ' '\n'; cat $config; } 2>/dev/null |
	grep -qE "^\s*(export +)?(RABBITMQ_)?NODENAME=[\"']?[^@\$]+@[^\$\`]+\$"; then
	echo "! RabbitMQ would start empty on another node, because its name has the host name. A new" \
		"name also empties its queues, so let the consumers finish first. These commands keep its" \
		"users and queues:"
	echo "  systemctl start $1"
	echo "  (umask 077; rabbitmqctl --silent export_definitions - >$definitions)"
	echo "  systemctl stop $1"
	echo "  echo NODENAME=rabbit@localhost >>$config"
	echo "  systemctl start $1"
	echo "  rabbitmqctl import_definitions <$definitions"
fi
