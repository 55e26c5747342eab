/** Steps on a node that still has the release with the first format of messages, as during a rolling upgrade. */
import { clusterOfText } from '../read-cluster';
import { type Outcome, type Request } from './node-messages';

type Ask = (request: Request) => Promise<Outcome>;

export const LIMITS_OF_EARLIER_RELEASE =
  'it has an earlier release of udrbd, and does its part as that one did: it takes no lock, overwrites edits of its files, ' +
  "and may start Pacemaker and load Pacemaker's objects anew. The plan does not show that. To avoid it, upgrade this node first.";

/** That release has no such step, but its surveys tell the most of it. */
async function look(request: Request, ask: Ask): Promise<Outcome> {
  const removal = await ask({ ...request, step: 'survey-removal' });
  if (removal.survey === undefined) return removal;
  if (!removal.survey.isInstalled) return { look: { resources: [] } };
  const { name, tls } = clusterOfText(request.text ?? '', 'the file').cluster;
  const authority = tls && (await ask({ ...request, step: 'survey' })).survey?.authority;
  return { look: { resources: [name], authority, hidesCertificate: true } };
}

/** `ask` sends a request in the first format. */
export async function askEarlierRelease(request: Request, ask: Ask): Promise<Outcome> {
  if (request.step === 'look') return look(request, ask);
  if (request.step === 'renew-lock' || request.step === 'report') return {};
  const outcome = await ask(request);
  const { survey } = outcome;
  return {
    ...outcome,
    ...(survey && { survey: { ...survey, seesPrimary: survey.isPrimary, isEarlier: true } }),
  };
}
