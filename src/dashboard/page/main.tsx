/** The page: asks the server each second, and shows the cluster or one resource. */
import { render, type VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { durationText } from '../../diagnosis/quantities';
import { type PageState } from '../messages';
import { Findings } from './findings';
import { counted } from './format';
import { Nodes } from './nodes';
import { Resource } from './resource';
import { Resources } from './resources';

/** Seconds. A look takes 10 longer while a node is out of reach. */
const OLD = 45;
const chosenResource = (): string => new URLSearchParams(location.hash.slice(1)).get('resource') ?? '';

interface Known extends PageState {
  /** When the nodes were asked, by this browser's clock. */
  readonly askedAt: number;
}

async function fetchState(resource: string): Promise<Known> {
  const query = new URLSearchParams({
    token: new URLSearchParams(location.search).get('token') ?? '',
    resource,
  });
  const response = await fetch(`state?${query}`, { signal: AbortSignal.timeout(10_000) }).catch(
    () => undefined,
  );
  if (response?.status === 401)
    throw new Error('The dashboard was started anew: open the address that it has printed.');
  if (response?.ok !== true) throw new Error("The connection to 'udrbd dashboard' is lost.");
  const state = (await response.json()) as PageState;
  return { ...state, askedAt: Date.now() - state.ageSeconds * 1000 };
}

function useCluster(resource: string): Known | undefined {
  const [known, setKnown] = useState<Known | undefined>(undefined);
  useEffect(() => {
    let isWanted = true;
    void (async () => {
      while (isWanted) {
        const next = await fetchState(resource).catch((error: Error) => error);
        if (!isWanted) return;
        setKnown((last) =>
          next instanceof Error
            ? { ageSeconds: 0, askedAt: Date.now(), ...last, failure: next.message }
            : next,
        );
        await new Promise((resolve) => setTimeout(resolve, 1000));
      }
    })();
    return () => void (isWanted = false);
  }, [resource]);
  return known;
}

function Page(): VNode {
  const [resource, setResource] = useState(chosenResource);
  useEffect(() => addEventListener('hashchange', () => setResource(chosenResource())), []);
  const { report, detail, failure, askedAt = Date.now() } = useCluster(resource) ?? {};
  const age = (Date.now() - askedAt) / 1000;
  const isOld = failure !== undefined || age > OLD;
  const problems = report?.problems.length ? counted(report.problems.length, 'problem') : 'Healthy';
  const verdict = isOld ? 'State unknown' : report === undefined ? 'Loading' : problems;
  useEffect(() => void (document.title = `${verdict} – udrbd`), [verdict]);
  return (
    <div class={isOld ? 'old' : ''}>
      <header class="bar">
        <h1>udrbd</h1>
        <span role="status" class={`badge ${isOld ? 'warning' : report?.status}`}>
          {verdict}
        </span>
        {report && (
          <span class="dim">
            {counted(report.resources.length, 'resource')} on {counted(report.nodes.length, 'node')}
          </span>
        )}
      </header>
      {isOld && (
        <p class="stale">
          <b role="alert">These data are old. {failure ?? 'The nodes are slow to answer.'}</b> Last update:{' '}
          {durationText(age)} ago.
        </p>
      )}
      {report && resource !== '' && (
        <Resource key={resource} name={resource} report={report} detail={detail} />
      )}
      {/* Hidden and not removed, so that the search and the order are still there afterwards. */}
      {report && (
        <main hidden={resource !== ''}>
          <Findings findings={[...report.problems, ...report.notes]} />
          <Nodes report={report} />
          <Resources report={report} />
        </main>
      )}
    </div>
  );
}

render(<Page />, document.body);
