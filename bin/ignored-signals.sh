# Part of the launchers: Node gives every signal its default action back when it starts, so a command under nohup(1), or
# in the background of a script, would die of what its caller had it ignore. The program is told, and ignores it again
# (src/program/ignored-signals.ts). The shell shows this nowhere, the kernel does: the 33rd word, a bit a signal.
tell_ignored() {
  local x= ignored=
  read -r x x x x x x x x x x x x x x x x x x x x x x x x x x x x x x x x ignored x </proc/self/stat || return 0
  # SIGHUP, SIGINT, SIGQUIT, SIGTERM.
  [ $((ignored & 16391)) = 0 ] || export UDRBD_IGNORED_SIGNALS="$ignored"
}
tell_ignored 2>/dev/null
