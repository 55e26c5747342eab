#!/bin/bash
# Makes WORK/root.img: Debian 13 with a kubelet that has no API server, and the images localhost/udrbd:1 and :2 of this build.
# usage: KUBE_DIR=FOLDER make-disk.sh systemd|plain WORK MODULES NODE_PROGRAM     MODULES: the kernel's lib/modules
set -euo pipefail
kind=$1 work=$2 modules=$3 node=$4
sources=$(readlink -f "$(dirname "$0")/../../..")
kube=$sources/test/kubernetes/cluster/kube.sh
debian=$sources/node_modules/.cache/kernel-vm/kubelet-node
root=$work/root

fetch() {
  [ -e "$KUBE_DIR/images/localhost_pause_1.tar" ] || "$kube" prepare
  [ ! -d "$debian" ] || return 0
  unshare --mount mmdebstrap --quiet --variant=essential --aptopt='Acquire::Retries "5"' --dpkgopt=force-unsafe-io \
    --include='containerd runc containernetworking-plugins mount procps tini busybox-static libstdc++6' \
    --include='systemd dbus udev apparmor kmod lvm2 e2fsprogs' trixie "$work/debian"
  mv -T "$work/debian" "$debian"
}

make_images() {
  local installed=usr/local/lib/node_modules/udrbd layers=("$KUBE_DIR/images/debian.layer")
  mkdir -p "$work"/{images,1/usr/local/bin,{1,2}/$installed/dist}
  (cd "$sources" && cp -a --parents bin packaging package.json dist/native dist/*.cjs "$work/1/$installed")
  "$kube" add-node "$work/1" "$node"
  ln -s "/$installed/bin/udrbd-node" "$work/1/usr/local/bin/"
  echo 2 >"$work/2/$installed/dist/next-release"
  for release in 1 2; do
    tar -C "$work/$release" -cf "$work/$release.layer" .
    layers+=("$work/$release.layer")
    KUBE_DIR=$work "$kube" image "localhost/udrbd:$release" '[]' "${layers[@]}"
  done
  cp "$KUBE_DIR"/images/localhost_{pause,busybox}_1.tar "$work/images"
}

configure() {
  local driver=cgroupfs has_systemd=false has_udev=0
  [ "$kind" != systemd ] || driver=systemd has_systemd=true has_udev=1
  cd "$root/etc"
  mkdir -p pods cni/net.d
  echo node >hostname
  echo 'nameserver 127.0.0.1' >resolv.conf
  echo '127.0.0.1 localhost node' >hosts
  echo node | md5sum | cut -d' ' -f1 >machine-id
  cat >lvm/lvm.conf <<END
# As in Piraeus's satellite. Without it LVM reads the suspended device, and waits.
devices { global_filter = ["r|^/dev/drbd|"] }
global { thin_check_executable = "" }
activation { monitoring = 0 udev_sync = $has_udev udev_rules = $has_udev }
END
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
enableServer: false
address: 127.0.0.1
readOnlyPort: 10255
staticPodPath: /etc/pods
cgroupDriver: $driver
failCgroupV1: true
makeIPTablesUtilChains: false
END
  cat >containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
cni = {bin_dir = "/usr/lib/cni", conf_dir = "/etc/cni/net.d"}
containerd.runtimes.runc = {runtime_type = "io.containerd.runc.v2", options = {SystemdCgroup = $has_systemd}}
END
  echo '{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "ptp",
    "ipam": {"type": "host-local", "dataDir": "/run/cni", "subnet": "10.244.0.0/24"}}]}' >cni/net.d/pods.conflist
  printf '%s\n' '[Unit]' After=containerd.service '[Service]' StandardOutput=append:/var/log/kubelet.log \
    'ExecStart=kubelet --config /etc/kubelet.yaml --node-ip 10.0.2.15' >systemd/system/kubelet.service
  ln -s ../kubelet.service systemd/system/multi-user.target.wants/
  # They only take time. containerd loads its own profile of AppArmor.
  for unit in {apparmor,ldconfig,e2scrub_reap}.service {getty,timers}.target; do ln -s /dev/null "systemd/system/$unit"; done
  ln -s /dev/null systemd/network/99-default.link
}

# Under emulation this would take minutes.
import_images() {
  mv "$work/images" "$root/images"
  unshare --mount --net --pid --fork --kill-child sh -ec 'mount --bind "$0" "$0"; mount -t proc proc "$0/proc"; exec chroot "$0" "$@"' \
    "$root" env -i PATH=/usr/sbin:/usr/bin sh -ec '
    depmod "$(ls /lib/modules)"
    printf "version = 2\ndisabled_plugins = [\"io.containerd.grpc.v1.cri\"]\n" >/images/config
    containerd --config /images/config --log-level error &
    until [ -S /run/containerd/containerd.sock ]; do kill -0 $!; sleep 1; done
    for image in /images/*.tar; do ctr -n k8s.io images import "$image"; done
    kill $!; wait; rm -r /images'
}

fetch
cp -a "$debian" "$root"
cp -a "$modules" "$root/usr/lib/"
cp "$KUBE_DIR/conda/bin/kubelet" "$root/usr/local/bin/"
make_images
configure
import_images
mkfs.ext4 -q -d "$root" "$work/root.img" 6G
