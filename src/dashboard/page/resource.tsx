/** One resource: its problems, copies, services, backups, graphs and what has happened lately. */
import { type VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { durationText } from '../../diagnosis/quantities';
import { type Copy, type Report, type ReportResource } from '../../health/report';
import { type Detail } from '../messages';
import { Badge, Findings } from './findings';
import { ageText, bytesText } from './format';
import { Graph } from './graph';

const CopyRow = ({ copy: { host, role, disk, resync } }: { copy: Copy }): VNode => (
  <tr>
    <td>{host}</td>
    <td class="word">{role}</td>
    <td>
      {disk}
      {resync && (
        <div>
          <progress max={100} value={resync.percent} aria-label={`resync of ${host}`} />{' '}
          {resync.percent.toFixed(0)} % from {resync.from}
          {resync.secondsLeft !== undefined && `, ${durationText(resync.secondsLeft)} left`}
        </div>
      )}
    </td>
  </tr>
);

function Facts({ resource, now }: { resource: ReportResource; now: string }): VNode {
  const { sizeBytes, usedPercent, manager, services, backupFolder, lastBackup, lastScrub } = resource;
  const rows = [
    ['Size', bytesText(sizeBytes) + (usedPercent === undefined ? '' : `, ${usedPercent} % used`)],
    ['Manager', manager ?? 'none'],
    ...services.map(({ name, runsOn }) => [name, runsOn.length === 0 ? 'down' : `on ${runsOn.join(', ')}`]),
    ['Nightly backups', backupFolder ?? 'off'],
    ['Last backup', ageText(lastBackup, now, 'never')],
    ['Last scrub', ageText(lastScrub, now, 'never')],
  ];
  return <dl>{rows.flatMap(([term, value]) => [<dt>{term}</dt>, <dd>{value}</dd>])}</dl>;
}

const Events = ({ events }: Pick<Detail, 'events'>): VNode => (
  <section aria-labelledby="events" class="whole">
    <h2 id="events">What has happened lately</h2>
    <ol class="events">
      {events.map(({ at, host, text }) => (
        <li>
          <time class="dim">{new Date(at).toLocaleString('sv-SE')}</time> <b>{host}</b> {text}
        </li>
      ))}
    </ol>
  </section>
);

export function Resource({
  name,
  report,
  detail,
}: {
  name: string;
  report: Report;
  detail: Detail | undefined;
}): VNode {
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => heading.current?.focus(), []);
  const resource = report.resources.find((one) => one.name === name);
  const { samples = [], events = [], findings } = detail?.name === name ? detail : {};
  return (
    <main>
      <div class="bar whole">
        <a href="#">← All resources</a>
        <h2 ref={heading} tabIndex={-1} class="title">
          {name}
        </h2>
        {resource === undefined ? (
          <span>No node that answers has this resource.</span>
        ) : (
          <Badge status={resource.status} />
        )}
      </div>
      {resource && (
        <>
          {findings === undefined ? <section aria-busy /> : <Findings findings={findings} />}
          <section aria-labelledby="copies">
            <h2 id="copies">
              Copies: {resource.goodCopies} of {resource.wantedCopies} are good
            </h2>
            <table>
              <thead>
                <tr>
                  <th>Node</th>
                  <th>Role</th>
                  <th>Disk</th>
                </tr>
              </thead>
              <tbody>
                {resource.copies.map((copy) => (
                  <CopyRow key={copy.host} copy={copy} />
                ))}
              </tbody>
            </table>
            <Facts resource={resource} now={report.time} />
          </section>
          <Graph
            title="Throughput"
            samples={samples}
            series={{ read: 'readBytes', write: 'writeBytes' }}
            text={(value) => `${bytesText(value)}/s`}
          />
          <Graph
            title="Mean latency"
            samples={samples}
            series={{ read: 'readMs', write: 'writeMs', flush: 'flushMs' }}
            text={(value) => `${Number(value.toPrecision(3))} ms`}
          />
          <Events events={events} />
        </>
      )}
    </main>
  );
}
