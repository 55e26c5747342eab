#!/bin/sh
# What drbd-reactor's promoter calls from its overrides of drbd-promote@: drbd-service-shim.sh VERB RESOURCE
# and what drbd-graceful-disconnect.service calls: drbd-service-shim.sh graceful-disconnect|graceful-reconnect

# Lines of `RESOURCE PEER-NODE-ID`. A connection that was StandAlone before stays so.
disconnected=${UDRBD_RUN_DIR:-/run/udrbd}/graceful-disconnect
for_each_peer() {
  # A peer may have been removed meanwhile, and the others still need their turn.
  while read -r name peer; do /usr/bin/drbdsetup "$1" "$name" "$peer" || :; done <"$disconnected"
}
case $1 in
graceful-disconnect)
  peers=$(/usr/bin/drbdsetup events2 --now |
    sed -n '/ connection:StandAlone/d; s/^exists connection name:\([^ ]*\) peer-node-id:\([0-9]*\) .*/\1 \2/p')
  [ -n "$peers" ] || exit 0
  printf '%s\n' "$peers" >>"$disconnected" && for_each_peer disconnect
  exit
  ;;
graceful-reconnect)
  [ ! -f "$disconnected" ] || for_each_peer connect
  exec rm -f "$disconnected"
  ;;
esac

if [ $# != 2 ]; then
  echo 'usage: drbd-service-shim.sh adjust|down|primary|secondary[-force|-secondary-force][-or-escalate] RESOURCE' >&2
  exit 1
fi
resource=$2

demote() {
  /usr/bin/drbdsetup secondary "$@" "$resource"
}

# Failure makes drbd-demote-or-escalate@ reboot the host, so the journal is written first, and a resource that is down
# counts as demoted.
demote_or_escalate() {
  journalctl --flush --sync
  demote || { [ "$1" = force ] && demote --force=yes; } || {
    status=$?
    [ "$(/usr/bin/drbdsetup events2 --now "$resource")" = 'exists -' ] && exit 0
    echo "<0>$resource is still Primary (drbdsetup ended with $status): systemd takes the unit's FailureAction" >&2
    exit $status
  }
  systemctl reset-failed "drbd-promote@$(systemd-escape -- "$resource").service" || :
}

case $1 in
adjust) exec /usr/bin/drbdadm adjust "$resource" ;;
down | primary | secondary) exec /usr/bin/drbdsetup "$1" "$resource" ;;
secondary-force) demote --force=yes ;;
secondary-secondary-force) demote || demote --force=yes ;;
secondary-or-escalate) demote_or_escalate gently ;;
secondary-secondary-force-or-escalate) demote_or_escalate force ;;
*)
  echo "drbd-service-shim.sh: unknown verb '$1'" >&2
  exit 1
  ;;
esac
