#!/usr/bin/env bash
# Runs a command where only the README's requirements can be found: Node, npm, git, and the programs that every Debian has.
# Needs root. The other programs are hidden by mounts, which only the command sees.
set -eu
if [ "${1-}" != --inside ]; then
  programs=$(mktemp -d)
  trap 'rm -rf "$programs"' EXIT
  unshare --mount "$0" --inside "$programs" "$@"
  exit
fi
programs=$2
shift 2
mkdir -m 755 "$programs/bin" "$programs/sbin"
packages=$(dpkg-query -W -f '${Priority} ${Essential} ${Package}\n' | awk '$1 == "required" || $2 == "yes" { print $NF }')
for folder in bin sbin; do
  # shellcheck disable=SC2086
  dpkg -L $packages | grep -E "^(/usr)?/$folder/[^/]+$" | xargs cp -a -t "$programs/$folder"
done
cp -L /usr/bin/awk /usr/bin/which "$programs/bin"
for name in node npm npx git; do
  file=$(readlink -f "$(command -v $name)")
  if [ "${file%/*}" = /usr/bin ]; then cp -a "$file" "$programs/bin/$name"; else ln -s "$file" "$programs/bin/$name"; fi
done
mount --bind "$programs/sbin" /usr/sbin
mount --bind "$programs/bin" /usr/bin
# With CI=true, a missing program would fail its test.
exec env -u CI -u DRBD_UTILS_TESTS -u UDRBD_UDEV PATH=/usr/sbin:/usr/bin "$@"
