/** `apply` and `remove` among the machines of machines.ts. A script stands for ssh; test/clients has the real one. */
import fs from 'node:fs';
import { Machines } from './machines';

/**
 * With a file HOST.off the host is off, and with HOST.cut the step that it names never arrives. Its shell is noisy.
 * A step that HOST.lost names seems to succeed, and does nothing.
 * If the host x has a drbd.d, each host sees its own in that place: a file names one place for the certificates of all.
 */
const SSH = `#!/bin/sh
  [ ! -e "$2.off" ] || { echo 'No route to host' >&2; exit 255; }
  export __DRBD_NODE__=$2 UDRBD_RUN_DIR=$PWD/run-$2 UDRBD_CONFIG=$PWD/$2/drbd.conf UDRBD_DEVICE_DIR=$PWD/dev-$2
  PATH=$PWD/bin-$2:\${PATH#*:}
  request=$(cat)
  case $request in *'"step":"'$(cat "$2.cut" 2>/dev/null)'"'*) exit 255 ;; esac
  lost=$(cat "$2.lost" 2>/dev/null) && request=$(printf %s "$request" | sed "s/.step.:.$lost\\"/\\"step\\":\\"look\\"/")
  printf '{"format":2}\\n\\033]0;title\\007'
  if [ -d x/drbd.d ]; then
    mkdir -p $2/drbd.d
    printf %s "$request" | unshare --mount sh -c "mount --bind $2/drbd.d x/drbd.d && exec $3"
  else printf %s "$request" | $3; fi
  status=$?
  printf logout
  exit $status`;

export async function machinesWithSsh(): Promise<Machines> {
  const machines = await Machines.make();
  fs.writeFileSync(machines.file('ssh'), SSH, { mode: 0o755 });
  // So that their daemons are ended.
  for (const host of 'abcd') await machines.must(host, 'true');
  return machines;
}

/** The arguments of `env`. */
export const typed = (line: string): string[] => ['UDRBD_SSH=./ssh', 'udrbd', ...line.split(' ')];
