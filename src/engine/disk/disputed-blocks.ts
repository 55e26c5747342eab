/** The superblock's list of disputed blocks (metadata/verify-findings.ts). A block leaves it, on disk too, before a write to it begins. */
import { type Superblock09 } from '../../metadata/superblock-09';
import { MOST_STORED_FINDINGS } from '../../metadata/verify-findings';
import { overlap, type SectorRange, without } from '../sector-range';

const BLOCK_SECTORS = 8;

export const disputedRanges = ({ disputed = [] }: Superblock09): SectorRange[] =>
  disputed.map(({ from, end }) => ({ sector: from * BLOCK_SECTORS, sectors: (end - from) * BLOCK_SECTORS }));

/** Only whole blocks stay. False if the list is as before. */
function store(superblock: Superblock09, ranges: readonly SectorRange[]): boolean {
  const disputed = ranges
    .map(({ sector, sectors }) => ({
      from: Math.ceil(sector / BLOCK_SECTORS),
      end: Math.floor((sector + sectors) / BLOCK_SECTORS),
    }))
    .filter(({ from, end }) => from < end)
    .slice(-MOST_STORED_FINDINGS);
  const isChanged = JSON.stringify(disputed) !== JSON.stringify(superblock.disputed ?? []);
  if (disputed.length > 0) superblock.disputed = disputed;
  else delete superblock.disputed;
  return isChanged;
}

/** Without room the oldest entries go: their blocks may have been repaired since. */
export function addDisputed(superblock: Superblock09, range: SectorRange): boolean {
  const known = disputedRanges(superblock);
  return store(superblock, [...known, ...without(range, known)]);
}

export function removeDisputed(superblock: Superblock09, range: SectorRange): boolean {
  const known = disputedRanges(superblock);
  if (!known.some((one) => overlap(one, range))) return false;
  return store(
    superblock,
    known.flatMap((one) => without(one, [range])),
  );
}
