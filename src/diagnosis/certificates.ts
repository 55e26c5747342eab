/** Certificates for `tls yes` that have expired, or soon will. */
import { type CertificateFacts } from '../contract/refusals';
import { shellWord } from '../program/shell';
import { type Case, type Finding, Weight } from './finding';
import { durationText } from './quantities';

const MONTH = 30 * 24 * 3_600_000;

/** A short-lived certificate is usually renewed when a third of its life is left, so it is overdue only after that. */
const warnsAt = ({ from, until }: CertificateFacts): number => until - Math.min(MONTH, (until - from) / 4);

export function certificateFindings({ facts, at, host, resource }: Case): readonly Finding[] {
  if (at === undefined) return [];
  return (facts?.certificates ?? [])
    .filter((certificate) => at >= warnsAt(certificate))
    .map(({ file, until }) => ({
      id: 'certificate-expires',
      weight: Weight.Degraded,
      title:
        until < at
          ? 'a certificate has expired'
          : `a certificate expires in ${durationText((until - at) / 1000)}`,
      meaning: `The certificate in ${file} is valid until ${new Date(until).toISOString().slice(0, 16).replace('T', ' ')} UTC.`,
      data: 'Open connections go on after that, but no new one can be made: the next network fault or reboot ends replication.',
      steps: [
        {
          first: `renew it, and replace the file on ${host}. If 'udrbd init' has made it: udrbd init --from ${resource.name} --new-certificates, then udrbd apply ${resource.name}.res`,
          command: `openssl x509 -noout -enddate -in ${shellWord(file)}`,
          effect:
            'shows the new date. The daemon reads the file for each new connection, so it needs no restart',
        },
      ],
    }));
}
