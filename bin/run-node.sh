# Part of the launchers: run_node BIN ARGUMENT... becomes the Node that came with this installation, else the one in PATH.
run_node() {
  if [ -x "$1/../runtime/node" ]; then set -- "$1/../runtime/node" "$@"; else set -- node "$@"; fi
  local program="$1"
  shift 2
  exec "$program" "$@"
}
