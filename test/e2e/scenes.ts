/**
 * Tests on labs that wait for hosts most of the time: those of different labs play at the same time, those of one lab one
 * after the other. All play before the first test, which jest needs to know what runs when.
 */
import { forgetConnections } from '../../src/drbdsetup/connections';
import { type QuickLab } from './quick-lab';

/** Milliseconds after which a scene counts as stuck. */
const LONGEST = 150_000;

interface Scene {
  readonly name: string;
  readonly lab: QuickLab;
  play(lab: QuickLab): Promise<void>;
}
const scenes: Scene[] = [];

/** A test on that lab. It leaves the links whole and the hosts connected. */
export function scene(name: string, lab: QuickLab, play: Scene['play']): void {
  scenes.push({ name, lab, play });
}

async function playOne({ lab, play }: Scene): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const stuck = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error('the scene is stuck')), LONGEST);
  });
  try {
    await lab.beginScene();
    await Promise.race([play(lab), stuck]);
  } catch (error) {
    throw new Error(`${error instanceof Error ? error.message : String(error)}\n${lab.logs(Infinity)}`, {
      cause: error,
    });
  } finally {
    clearTimeout(timer);
  }
}

/** Stands at the end of a file with scenes. */
export function playScenes(): void {
  const labs = [...new Set(scenes.map(({ lab }) => lab))];
  const played = new Map<Scene, Promise<void>>();
  beforeAll(async () => {
    for (const lab of labs) {
      let before: Promise<unknown> = Promise.resolve();
      for (const one of scenes.filter((each) => each.lab === lab)) {
        const playing = before.then(() => playOne(one));
        played.set(one, playing);
        before = playing.catch(() => undefined);
      }
    }
    await Promise.allSettled(played.values());
  }, LONGEST * scenes.length);
  afterAll(async () => {
    await Promise.all(labs.map((lab) => lab.down()));
    forgetConnections();
  });
  for (const one of scenes) test(one.name, async () => played.get(one));
}
