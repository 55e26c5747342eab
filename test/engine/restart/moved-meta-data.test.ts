/** A handshake moves the meta-data to the end of a disk that has grown. The record for the next daemon may be from just before. */
import { recordOf } from '../../../src/engine/restart/resource-record';
import { type TestHost } from '../hosts/two-hosts';
import { grow, MIB, SMALL } from '../hosts/grown-disks';
import { RestartingCluster } from './restarting-cluster';

const placeOfMetaData = (host: TestHost) => host.engine.minors.get(0)?.backing?.layout.superblockByte;

test.each([
  ['well beyond the old meta-data', 8 * MIB],
  ['into the old meta-data', SMALL],
])('the next daemon attaches a disk that grew %s, and whose meta-data moved after the record', (_, bytes) => {
  const cluster = new RestartingCluster({ disks: 3 });
  const [alpha, bravo] = cluster.named;
  const [record, oldPlace] = [recordOf(cluster.resourceOf(bravo)), placeOfMetaData(bravo)];
  grow([bravo], bytes);
  cluster.cut(alpha, bravo);
  cluster.settle();
  cluster.heal();
  cluster.until(() => cluster.sees(bravo, alpha));
  const newPlace = placeOfMetaData(bravo);
  expect(newPlace).not.toBe(oldPlace);

  cluster.expectResumed(cluster.crashDaemon(bravo, record)());
  expect(placeOfMetaData(bravo)).toBe(newPlace);
  cluster.expectHealthy();
  cluster.startWriting(alpha);
  cluster.expectAllWritten();
});
