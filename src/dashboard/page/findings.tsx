/** Problems and notes, each with the commands that help. */
import { type VNode } from 'preact';
import { type ReportFinding } from '../../health/report';
import { linkTo } from './format';

const NAMED = 8;

/** The word carries the meaning, so that colour is never needed. */
export const Badge = ({ status }: { status: string }): VNode => (
  <span class={`badge ${status}`}>{status}</span>
);

function Finding({ finding }: { finding: ReportFinding }): VNode {
  const { status, title, hosts, resources, meaning, since, steps } = finding;
  return (
    <li class={`finding ${status}`}>
      <h3>
        <Badge status={status} /> {title}
        {hosts.length > 0 && <span class="dim"> on {hosts.join(', ')}</span>}
      </h3>
      <p class="names">
        {resources.slice(0, NAMED).map((name) => (
          <a key={name} href={linkTo(name)}>
            {name}
          </a>
        ))}
        {resources.length > NAMED && <span>and {resources.length - NAMED} more</span>}
        {since !== undefined && <span class="dim">since {new Date(since).toLocaleString()}</span>}
      </p>
      <p>{meaning}</p>
      {steps.slice(0, 2).map(({ host, first, command, effect }) => (
        <p class="step" key={host + command}>
          {first !== undefined && <span>First {first}.</span>}
          <code data-host={`${host}$ `}>{command}</code>
          <span class="dim">{effect}</span>
        </p>
      ))}
    </li>
  );
}

export const Findings = ({ findings }: { findings: readonly ReportFinding[] }): VNode => (
  <section aria-labelledby="problems">
    <h2 id="problems">Problems</h2>
    {findings.every(({ status }) => status === 'note') && (
      <p class="dim">None. Everything runs as it is configured.</p>
    )}
    <ul class="findings">
      {findings.map((finding) => (
        <Finding key={[finding.id, finding.title, finding.hosts[0]].join()} finding={finding} />
      ))}
    </ul>
  </section>
);
