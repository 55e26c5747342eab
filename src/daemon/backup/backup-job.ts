/** A backup and its scratch process on the socket for long jobs (channel/backup-line.ts). */
import { type JobContext, type JobKind } from '../jobs/job-server';
import { Backup } from './backup';
import { ScratchProcess } from './scratch';

export function backupJobs(context: JobContext): JobKind {
  /** By key, until a backup takes one. */
  const offered = new Map<string, ScratchProcess>();
  return (first, line) => {
    if (first.type === 'scratch' && !offered.has(first.key)) {
      const scratch = new ScratchProcess(line, () => offered.delete(first.key));
      offered.set(first.key, scratch);
      return scratch;
    }
    const keeper = first.type === 'backup' ? offered.get(first.scratch) : undefined;
    if (first.type !== 'backup' || keeper === undefined) return undefined;
    offered.delete(first.scratch);
    const scratch = new Map(first.volumes.map((volume) => [volume, keeper.fileOf(volume)]));
    const backup = new Backup(context, { ...first, scratch }, (answer) => {
      line.send(answer);
      if (answer.type !== 'whole' && answer.type !== 'failed') return;
      line.end();
      keeper.end('the backup has ended');
    });
    backup.begin();
    return {
      take: (request) => {
        if (request.type === 'passed') backup.pass(request.volume, request.offset);
        else if (request.type === 'finish') backup.finish();
        else return false;
        return true;
      },
      end: (reason) => backup.end(reason),
    };
  };
}
