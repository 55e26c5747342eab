/** The shell functions that every printed script begins with. */
export const scriptFunctions = String.raw`
patience=${'$'}{PATIENCE:-120}
work=$(mktemp -d) || exit 2
trap 'rm -rf "$work"' EXIT
trap 'exit 2' INT TERM
block=0

differs() {
  udrbd lab status >&2
  printf 'NOT as rehearsed: %s\n' "$*" >&2
  exit 1
}
lab() { udrbd lab "$@" || differs "udrbd lab $* failed"; }
on() {
  host=$1
  shift
  udrbd lab exec "$host" -- "$@"
}
# Shows the step, and runs $BEFORE_STEP: the place for your own software.
step() {
  printf '== %s\n' "$1"
  [ -z "${'$'}{BEFORE_STEP:-}" ] || STEP=$1 sh -c "$BEFORE_STEP"
}
# As a cluster manager does: again and again until DRBD allows it.
insist() {
  end=$(($(date +%s) + patience))
  until on "$@" 2>"$work/refusal"; do
    [ "$(date +%s)" -lt "$end" ] || differs "$*: $(cat "$work/refusal")"
    sleep 0.2
  done
}
expect() {
  for condition; do
    set -- "$@" --for "$condition"
    shift
  done
  udrbd lab wait --timeout "${'$'}{patience}s" "$@" || differs 'another state was expected'
}
# Which end of a connection gives up first is a matter of timing.
expect_either() {
  end=$(($(date +%s) + patience))
  until udrbd lab wait --timeout 300ms --for "$1" 2>/dev/null || udrbd lab wait --timeout 300ms --for "$2" 2>/dev/null; do
    [ "$(date +%s)" -lt "$end" ] || differs "neither $1 nor $2"
  done
}
# io HOST MINOR ARGUMENT...: qemu-io on the device.
io() {
  host=$1
  shift
  on "$host" sh -c 'socket=$UDRBD_RUN_DIR/drbd$0.sock; exec qemu-io -f raw "$@" "nbd+unix:///?socket=$socket"' "$@"
}
# Writes and flushes a block of its own, which is noted when it is acknowledged.
write_block() {
  io "$1" "$2" -c "write -P $block $((block * 4))k 4k" -c flush >"$work/write-$block" 2>&1 && echo "$block" >>"$work/flushed"
}
begin_write() {
  block=$((block + 1))
  write_block "$@" &
  writer=$!
}
# Tries until the device can be opened: quorum may be on its way back.
write() {
  end=$(($(date +%s) + patience))
  block=$((block + 1))
  until write_block "$@"; do
    [ "$(date +%s)" -lt "$end" ] || differs "a write on $1 failed: $(cat "$work/write-$block")"
    sleep 0.2
  done
}
# Sets $lost to yes if the device lacks a write that was acknowledged.
check_writes() {
  lost=no
  for each in $(cat "$work/flushed"); do set -- "$@" -c "read -P $each $((each * 4))k 4k"; done
  io "$@" >"$work/read" 2>&1 && return
  grep -q 'Pattern verification failed' "$work/read" || differs "reading failed: $(cat "$work/read")"
  lost=yes
}
command -v qemu-io >/dev/null || { echo 'This script writes with qemu-io: install qemu-utils.' >&2; exit 2; }
[ -n "${'$'}{UDRBD_LAB:-}" ] || { echo 'Run this as: udrbd lab run --config FILE -- sh SCRIPT' >&2; exit 2; }
`;
