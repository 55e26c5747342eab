/** Which branches of the engine this process has never taken, by V8's block coverage. */
import fs from 'node:fs';
import { Session } from 'node:inspector/promises';
import { SourceMap, type SourceMapPayload } from 'node:module';

/** Functions that have run before are not counted by block. Call the result at the end: it gives `FILE: LINE LINE ...`. */
export async function watchBranches(bundle: string): Promise<() => Promise<string[]>> {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: false, detailed: true });
  return async () => {
    const { result } = await session.post('Profiler.takePreciseCoverage');
    const functions = result.find(({ url }) => url.endsWith(bundle))?.functions ?? [];
    const untaken = functions.flatMap(({ ranges }) => ranges).filter(({ count }) => count === 0);
    return byFile(
      bundle,
      untaken.map(({ startOffset }) => startOffset),
    );
  };
}

function byFile(bundle: string, offsets: readonly number[]): string[] {
  const map = new SourceMap(JSON.parse(fs.readFileSync(`${bundle}.map`, 'utf8')) as SourceMapPayload);
  const starts = [0, ...[...fs.readFileSync(bundle, 'utf8').matchAll(/\n/g)].map(({ index }) => index + 1)];
  const files = new Map<string, Set<number>>();
  for (const offset of offsets) {
    const line = starts.findLastIndex((start) => start <= offset);
    const entry = map.findEntry(line, offset - (starts[line] ?? 0));
    const [file] = ('originalSource' in entry && /src\/engine\/.*/.exec(entry.originalSource)) || [];
    if (file !== undefined && 'originalLine' in entry)
      files.set(file, (files.get(file) ?? new Set<number>()).add(entry.originalLine + 1));
  }
  return [...files].map(([file, lines]) => `${file}: ${[...lines].sort((a, b) => a - b).join(' ')}`).sort();
}
