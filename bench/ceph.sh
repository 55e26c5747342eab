#!/bin/sh
# A Ceph cluster with two OSDs and the RBD image `rbd/image` of $2 GiB in the folder $1, in a network of its own, until it is killed.
# CEPH_ROOT may name a folder in which Debian's packages of Ceph are unpacked (dpkg -x), so that no service has to be installed.
set -e
if [ "$3" != inside ]; then
  exec unshare --net --mount --pid --fork --mount-proc --kill-child sh "$0" "$1" "$2" inside
fi
ip link set lo up
cd "$1"
libraries=$CEPH_ROOT/usr/lib/$(uname -m)-linux-gnu
export PATH="$CEPH_ROOT/usr/bin:$PATH" PYTHONPATH="$CEPH_ROOT/usr/lib/python3/dist-packages" CEPH_CONF="$1/ceph.conf"
export LD_LIBRARY_PATH="$libraries:$libraries/ceph:$CEPH_ROOT/lib/$(uname -m)-linux-gnu"
cluster=$(cat /proc/sys/kernel/random/uuid)
cat >ceph.conf <<END
[global]
fsid = $cluster
mon host = v2:127.0.0.1:3300
public addr = 127.0.0.1
cluster addr = 127.0.0.1
auth cluster required = none
auth service required = none
auth client required = none
run dir = $1
log file = $1/\$name.log
mon cluster log file = $1/cluster.log
mon data = $1/mon
osd data = $1/osd\$id
erasure code dir = $libraries/ceph/erasure-code
plugin dir = $libraries/ceph
osd class dir = $libraries/rados-classes
osd pool default size = 2
osd crush chooseleaf type = 0
bluestore block size = $((($2 + 4) << 30))
# A write completes when both OSDs have it, as under protocol C.
rbd cache = false
END
mkdir mon osd0 osd1
monmaptool --create --fsid "$cluster" --addv a '[v2:127.0.0.1:3300]' monmap
ceph-mon -i a --mkfs --monmap monmap
ceph-mon -i a
for osd in 0 1; do
  uuid=$(cat /proc/sys/kernel/random/uuid)
  ceph osd new "$uuid" $osd
  ceph-osd -i $osd --mkfs --osd-uuid "$uuid"
  ceph-osd -i $osd
done
ceph osd pool create rbd 32
rbd create --size "$2G" rbd/image
touch ready
exec sleep infinity
