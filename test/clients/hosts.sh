#!/bin/sh
# Hosts with systemd, each made of the root file system ROOT with its own changes, names, processes, /dev, /run and address
# in a network of their own.
# usage: hosts.sh BASE open | boot ROOT NAME ADDRESS | in NAME COMMAND... | link NAME cut|bad|good | kill NAME | wipe NAME | close
set -e
base=$1 command=$2
id=$(basename "$base")
shift 2
# Ends a host as if its power went off. The loop devices of its daemon are the kernel's, which goes on here.
cut_power() {
  pid=$(cat "$base/$1/init")
  loops=$(stat -c %T "/proc/$pid/root/dev/"drbd[0-9]* 2>/dev/null || :)
  # It may have shut down by itself.
  [ ! -e "/proc/$pid" ] || kill -9 "$pid"
  while [ -e "/proc/$pid" ]; do sleep 0.1; done
  rm "$base/$1/init"
  for minor in $loops; do
    # A Secondary's read-only flag would stay for the next user of the loop device.
    blockdev --setrw "/dev/loop$((0x$minor))" && losetup -d "/dev/loop$((0x$minor))" || :
  done
}
end_relay() {
  [ -e "$base/relay" ] || return 0
  kill "$(cat "$base/relay")" || :
  rm "$base/relay"
  ip -n "$id" link delete br1
}
cgroups=$(awk '$4 == "/" && / - cgroup2 / { print $5; exit }' /proc/self/mountinfo)
case $command in
open)
  mount -t tmpfs -o size=4G "$id" "$base"
  ip netns add "$id"
  ip -n "$id" link add br0 type bridge
  ip -n "$id" link set br0 up
  ;;
boot)
  root=$1 name=$2 address=$3
  net=$id-$name
  if [ ! -d "$base/$name" ]; then
    mkdir -p "$base/$name/upper" "$base/$name/work" "$base/$name/root"
    ip netns add "$net"
    ip -n "$id" link add "$name" type veth peer name eth0 netns "$net"
    ip -n "$id" link set "$name" master br0 up
    ip -n "$net" link set eth0 up
    ip -n "$net" link set lo up
  fi
  # Addresses that a host has added do not survive its power.
  ip -n "$net" addr flush dev eth0
  ip -n "$net" addr add "$address/24" dev eth0
  mkdir -p "$cgroups/$net"
  nsenter "--net=/run/netns/$net" sh "$0" "$base" enter "$root" "$name" "$cgroups/$net" </dev/null >"$base/$name/console" 2>&1 &
  outer=$!
  until pid=$(pgrep -P "$outer") && [ "$(cat "/proc/$pid/comm")" = systemd ]; do
    kill -0 "$outer" 2>/dev/null || { cat "$base/$name/console" >&2; exit 1; }
    sleep 0.2
  done
  echo "$pid" >"$base/$name/init"
  ;;
enter)
  echo 0 >"$3/cgroup.procs"
  exec unshare --mount --uts --ipc --cgroup --pid --fork --kill-child sh "$0" "$base" inside "$1" "$2"
  ;;
inside)
  host=$base/$2 root=$base/$2/root
  hostname "$2"
  mount --make-rprivate /
  mount -t overlay host -o "lowerdir=$1,upperdir=$host/upper,workdir=$host/work" "$root"
  mount -t proc proc "$root/proc"
  mount --bind "$root/proc/sys" "$root/proc/sys"
  mount -o remount,bind,ro "$root/proc/sys"
  # Pacemaker may have its host panic: not this machine.
  [ ! -e "$root/proc/sysrq-trigger" ] || mount --bind /dev/null "$root/proc/sysrq-trigger"
  mount -t sysfs -o ro sysfs "$root/sys"
  mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
  mount -t tmpfs -o mode=755 run "$root/run"
  mount -t tmpfs tmp "$root/tmp"
  mount -t tmpfs -o mode=755 dev "$root/dev"
  for device in null zero full random urandom tty fuse loop-control; do cp -a "/dev/$device" "$root/dev/"; done
  for number in $(seq 0 127); do mknod "$root/dev/loop$number" b 7 "$number"; done
  mkdir "$root/dev/shm" "$root/dev/pts" "$root/run/old"
  mount -t tmpfs shm "$root/dev/shm"
  mount -t devpts -o ptmxmode=666,newinstance pts "$root/dev/pts"
  ln -s pts/ptmx "$root/dev/ptmx"
  ln -s /proc/self/fd "$root/dev/fd"
  echo "$2" >"$root/etc/hostname"
  : >"$root/etc/machine-id"
  cd "$root"
  pivot_root . run/old
  umount -l /run/old
  # `container` keeps systemd from what concerns the whole machine.
  exec env -i container=udrbd PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd
  ;;
in)
  pid=$(cat "$base/$1/init")
  shift
  exec nsenter -t "$pid" -m -u -i -n -p -C \
    env -i -C / PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C HOME=/root "$@"
  ;;
link)
  case $2 in
  cut) ip -n "$id" link set "$1" nomaster ;;
  bad)
    nsenter "--net=/run/netns/$id" python3 "${0%/*}/bad-link.py" </dev/null >/dev/null 2>&1 &
    echo $! >"$base/relay"
    until ip -n "$id" link show far >/dev/null 2>&1; do
      kill -0 $!
      sleep 0.1
    done
    printf 'link %s\n' 'add br1 up type bridge' 'set near master br1 up' 'set far master br0 up' "set $1 master br1" |
      ip -n "$id" -batch -
    ;;
  good)
    ip -n "$id" link set "$1" master br0
    end_relay
    ;;
  esac
  ;;
kill) cut_power "$1" ;;
wipe)
  rm -rf "${base:?}/${1:?}/upper" "${base:?}/${1:?}/work"
  mkdir "$base/$1/upper" "$base/$1/work"
  ;;
close)
  end_relay || :
  for init in "$base"/*/init; do
    [ ! -e "$init" ] || cut_power "$(basename "${init%/init}")"
  done
  for net in $(ip netns list | awk -v id="$id" 'index($1, id) == 1 { print $1 }'); do
    ip netns delete "$net"
    # The last processes are still ending.
    for _ in $(seq 100); do
      [ -d "$cgroups/$net" ] || break
      find "$cgroups/$net" -depth -type d -exec rmdir {} + 2>/dev/null || sleep 0.1
    done
  done
  umount -l "$base"
  ;;
esac
