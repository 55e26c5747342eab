/** Where the bitmap slots of a dump go when `restore-md --max-peers` drops or adds some. */
import { trackedSlot } from '../metadata/bookmark';
import { type MetaRecord } from '../metadata/meta-record';
import { ownerOf, unusedSlots } from '../metadata/slot-owners';
import { dayZeroEntry } from './day-zero';
import { bitsOf, ownerLine, slotText } from './slot-for-v08';
import { refuse, type Tool } from './tool';

export interface SlotPlan {
  /** The slots of the dump that stay. Each gets its position in this list. */
  readonly kept: readonly number[];
  /** The slot that further ones are a copy of. Without one they have all bits set. */
  readonly dayZero?: number | undefined;
}

/** `dump` as it was parsed. Its peers get their new slots. */
export function planSlots(tool: Tool, dump: MetaRecord, slots: number): SlotPlan {
  if (trackedSlot(dump) >= 0 && slots !== dump.bmMaxPeers)
    refuse(
      10,
      `This dump has a changed block tracking slot (${trackedSlot(dump)}), which\n` +
        '--max-peers cannot move. Stop the tracking first\n("drbdsetup cbt-stop").\n',
    );
  const most = Math.max(slots, dump.bmMaxPeers);
  for (const [node, { bitmapIndex }] of dump.peers.entries())
    if (bitmapIndex >= most)
      refuse(10, `peer node id ${node} owns bitmap slot ${bitmapIndex}, but there are only ${most}\n`);
  for (const node of bitsOf(tool.options.peers))
    if ((dump.peers[node]?.bitmapIndex ?? -1) < 0)
      refuse(10, `--peers: peer node id ${node} has no bitmap slot in this dump\n`);
  return slots >= dump.bmMaxPeers ? addSlots(tool, dump, slots) : dropSlots(tool, dump, slots);
}

const slotsOf = ({ bmMaxPeers }: MetaRecord): number[] => [...Array(bmMaxPeers).keys()];

function addSlots({ io }: Tool, dump: MetaRecord, slots: number): SlotPlan {
  const first = dump.bmMaxPeers;
  const entry = dayZeroEntry(dump);
  for (const peer of dump.peers)
    if (entry !== undefined && peer.bitmapIndex >= first && peer.bitmapUuid === 0n)
      [peer.bitmapUuid, peer.bitmapDagtag] = [entry.bitmapUuid, entry.bitmapDagtag];
  const [dayZero] = unusedSlots(dump);
  const which = slots - first === 1 ? `slot ${first}` : `slots ${first} to ${slots - 1}`;
  const how =
    dayZero === undefined ? 'all out of sync: no day0 slot to copy' : `as a copy of day0 slot ${dayZero}`;
  if (slots > first) io.stderr(`adding bitmap ${which}, ${how}\n`);
  return { kept: slotsOf(dump), dayZero };
}

/** Slots of peers stay first, then unused ones. */
function dropSlots({ io, options }: Tool, dump: MetaRecord, slots: number): SlotPlan {
  const isWanted = (node: number): boolean =>
    node >= 0 && (!options.peers || bitsOf(options.peers).includes(node));
  const wanted = slotsOf(dump).filter((slot) => isWanted(ownerOf(dump, slot)));
  if (wanted.length > slots)
    refuse(
      10,
      `This dump has ${wanted.length} bitmap slots in use, --max-peers keeps ${slots}:\n` +
        wanted.map((slot) => ownerLine(ownerOf(dump, slot), slot)).join('') +
        'Name the peers to keep with --peers.  "drbdmeta dump-md" shows\nwhat each slot tracks.\n',
    );
  const kept = [...wanted, ...unusedSlots(dump)].slice(0, slots).toSorted((one, two) => one - two);
  for (const slot of slotsOf(dump)) {
    const [target, isOwned] = [kept.indexOf(slot), ownerOf(dump, slot) >= 0];
    if (target < 0 && isOwned) io.stderr(`dropping ${slotText(dump, slot)}\n`);
    if (target >= 0 && target !== slot)
      io.stderr(`${slotText(dump, slot)}${isOwned ? '' : ','} becomes slot ${target}\n`);
  }
  for (const peer of dump.peers) peer.bitmapIndex = kept.indexOf(peer.bitmapIndex);
  for (let slot = kept.length; slot < slots; slot++)
    io.stderr(
      `bitmap slot ${slot} comes out all out of sync: the dump has\nno slot left that no peer owns\n`,
    );
  return { kept };
}
