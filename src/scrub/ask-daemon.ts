/** The command's end of the scrub line (channel/scrub-line.ts). An order outlasts a reload or a crash of the daemon. */
import { setTimeout as pause } from 'node:timers/promises';
import { ControlClient } from '../channel/client';
import { ControlError } from '../program/control-error';
import { connectJob, jobSocketPath } from '../channel/job-line';
import { trustedSocketExists } from '../host-files/run-directory';
import { endOf, type Stretch } from '../host-files/scrub/findings';
import { type OldData, type ScrubNews, type ScrubOrder } from '../channel/scrub-line';
import { SetupError } from '../command/setup-error';
import { workerFolderOf } from '../host-files/worker-files';

/** Milliseconds. */
const [RETURN_PATIENCE, SHARE_PATIENCE, LOOK] = [30_000, 5000, 200];

/** What its methods throw ends the order. */
export interface Listener {
  onStretch(stretch: Stretch): void;
  onWaiting(reason: string): void;
  save(old: readonly OldData[]): void;
}

/** False if the connection has ended before the order. */
function converse(directory: string, order: ScrubOrder, listener: Listener): Promise<boolean> {
  return new Promise<boolean>((resolve, reject) => {
    const take = (news: ScrubNews): void => {
      if (news.type === 'failed') throw new SetupError(news.reason);
      if (news.type === 'done') {
        resolve(true);
        line.destroy();
      } else if (news.type === 'stretch') listener.onStretch(news);
      else if (news.type === 'waiting') listener.onWaiting(news.reason);
      else {
        listener.save(news.old);
        line.send({ type: 'saved' });
      }
    };
    const onNews = (news: ScrubNews): void => {
      try {
        take(news);
      } catch (error) {
        reject(error instanceof Error ? error : new Error(String(error)));
        line.destroy();
      }
    };
    const line = connectJob<ScrubNews>(workerFolderOf(directory, order.resource), onNews, () =>
      resolve(false),
    );
    line.send({ type: 'scrub', ...order });
  });
}

const takesJobs = (directory: string, resource: string): boolean =>
  trustedSocketExists(directory, jobSocketPath(workerFolderOf(directory, resource)));

/** The control socket answers when the resources are back. */
async function isServing(directory: string, resource: string): Promise<boolean> {
  try {
    const { client } = await ControlClient.open(directory);
    const found = await client.dump(resource).finally(() => client.close());
    return found.length > 0 && takesJobs(directory, resource);
  } catch (error) {
    if (error instanceof ControlError) return false;
    throw error;
  }
}

export async function carryOut(directory: string, first: ScrubOrder, listener: Listener): Promise<void> {
  if (!takesJobs(directory, first.resource))
    throw new SetupError(
      "the running daemon takes no scrubs, because its socket was deleted: run 'drbdd --reload'",
    );
  let order = first;
  let deadline: number | undefined;
  const onStretch = (stretch: Stretch): void => {
    const reached = endOf(stretch);
    const ranges = order.ranges
      .filter((range) => endOf(range) > reached)
      .map((range) =>
        range.offset >= reached ? range : { offset: reached, length: endOf(range) - reached },
      );
    [order, deadline] = [{ ...order, ranges, awaited: stretch.compared }, undefined];
    listener.onStretch(stretch);
  };
  const tracking = {
    onStretch,
    onWaiting: listener.onWaiting.bind(listener),
    save: listener.save.bind(listener),
  };
  while (!(await converse(directory, order, tracking))) {
    listener.onWaiting('the daemon');
    deadline ??= performance.now() + RETURN_PATIENCE;
    do {
      if (performance.now() > deadline) throw new SetupError('the daemon has ended, and is not back');
      await pause(LOOK);
    } while (!(await isServing(directory, order.resource)));
  }
}

/** Never fails: a daemon that is not there sends the findings when it next connects to its peers. */
export function shareFindings(directory: string, resource: string, volume: number): Promise<void> {
  if (!takesJobs(directory, resource)) return Promise.resolve();
  return new Promise((resolve) => {
    const line = connectJob<ScrubNews>(workerFolderOf(directory, resource), () => line.destroy(), resolve);
    line.send({ type: 'share', resource, volume });
    setTimeout(() => line.destroy(), SHARE_PATIENCE).unref();
  });
}
