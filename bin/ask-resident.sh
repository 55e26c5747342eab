# Part of the launchers: has a process that stays do the command, if this host has one (docs/internals/resident.md). That reads from
# /proc who asks. Where it does not answer, or not for this command, the launcher goes on by itself. Everything here is
# built into the shell. Descriptors 4, 5 and 6 are its standard output, input and error: the first two for the resident, which
# looks at them while the shell uses 0 and 1 for pipes, the last for what it says; 2 is for what the shell says of pipes that
# have just gone; 3 is the folder of the pipes. Variables are local: one of the same name may be in the environment, which the
# command is to find as it was.
unwritten() {
  [ -n "$told" ] || echo "${0##*/}: not all output could be written" >&6
  told=yes
}
hear_resident() {
  local line= begun= told=
  while IFS= read -r line; do
    case $line in
      o*) printf '%s\n' "${line#?}" || unwritten ;;
      e*) printf '%s\n' "${line#?}" >&6 ;;
      O*) printf %s "${line#?}" || unwritten ;;
      E*) printf %s "${line#?}" >&6 ;;
      f*) cat -- "${line#?}" || unwritten ;;
      F*) cat -- "${line#?}" >&6 ;;
      y) begun=yes ;;
      x0) [ -z "$told" ] || exit 20; exit 0 ;;
      x*) exit "${line#?}" ;;
      *) return 1 ;;
    esac
  done
  [ -n "$begun" ] || return 1
  echo "${0##*/}: the process that was doing this has ended. It may be half done: see 'drbdsetup status'." >&6
  exit 20
}
call_resident() {
  # Nobody else asks until this file is removed, once this process has ended.
  set -C
  printf '%s\n' "$$" >"$1/busy" || return 0
  # Opening a pipe both ways does not wait, so nothing hangs where nobody is at the other end.
  { printf '%s\n' "$$" >&9 && hear_resident <&8; } 9<>"$1/call" 7<>"$1/answer" 8<"$1/answer" 7>&-
}
# Of the host with this run directory. In a folder that is not ours the pipes may be anybody's, or no pipes.
ask_resident() {
  [ -p "$1/resident/call" ] || return 0
  { is_ours /proc/self/fd/3/call && call_resident /proc/self/fd/3 4>&1 5<&0; } 6>&2 2>/dev/null 3<"$1/resident/."
  set +C
}
find_resident() {
  local directory=
  if [ ! -e "${self%/*}/drbdd" ]; then
    # The tools in a container have one beside them: their node's cannot see them.
    ask_resident "${self%/*}/.."
  elif [ -n "${UDRBD_RUN_DIR-}" ]; then
    ask_resident "$UDRBD_RUN_DIR"
  elif [ -O / ] || [ -O /run/udrbd ]; then
    ask_resident /run/udrbd
  elif [ -n "${XDG_RUNTIME_DIR-}" ]; then
    ask_resident "$XDG_RUNTIME_DIR/udrbd"
  else
    for directory in /tmp/udrbd-*; do ask_resident "$directory"; done
  fi
}
[ "${UDRBD_RESIDENT-}" = no ] || [ -n "${NODE_OPTIONS-}" ] || find_resident
