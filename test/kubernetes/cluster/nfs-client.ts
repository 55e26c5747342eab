/** Files of a ReadWriteMany volume, through the NFS server's service. The client is libnfs, in the server's pod on `node`. */
import { inPod, kubectl, podOn } from './cluster';
import { PIRAEUS } from './piraeus';

async function withUrl(node: string, volume: string, file: string, script: string): Promise<string> {
  const path = `{.spec.clusterIP} {.spec.ports[?(@.name=="${volume}")].port}`;
  const service = await kubectl(`${PIRAEUS} get service linstor-csi-nfs -o 'jsonpath=${path}'`);
  const [address, port] = service.split(' ');
  const pod = await podOn(node, 'app.kubernetes.io/component=linstor-csi-nfs-server');
  const url = `nfs://${address}/${volume}/${file}?version=4&nfsport=${port}`;
  return inPod(`${PIRAEUS} ${pod}`, `url='${url}'; ${script}`);
}

/** The file holds its own name. */
export const writeByNfs = (node: string, volume: string, file: string): Promise<string> =>
  withUrl(node, volume, file, `echo ${file} >/run/${file}; timeout 90 nfs-cp /run/${file} "$url"`);

export const readByNfs = (node: string, volume: string, file: string): Promise<string> =>
  withUrl(node, volume, file, 'timeout 10 nfs-cat "$url"');
