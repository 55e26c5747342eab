/** docs/backups.md and docs/restore.md, typed as they stand on the Pacemaker cluster of docs/getting-started.md. */
import fs from 'node:fs';
import path from 'node:path';
import { whatIsMissingForHosts } from './debian-hosts';
import { pageText, type Step, stepsOf } from './page-steps';
import { Site } from './site';

const missing = whatIsMissingForHosts();
if (missing !== undefined) process.stderr.write(`SKIPPED: the pages on backups: ${missing}\n`);

const NODES = ['n1', 'n2', 'n3'];
/** What the reader brings for restic and borg. */
const REPOSITORIES = 'export RESTIC_REPOSITORY=/root/restic RESTIC_PASSWORD=test BORG_REPO=/root/borg\n';
const WHERE = 'crm_resource --resource services-db --locate --quiet';

(missing === undefined ? test : test.skip)(
  'the database comes back after a mistake, and after the loss of all nodes',
  async () => {
    const site = new Site();
    const [install, setUp] = stepsOf(pageText('docs/getting-started.md'));
    const [overwrite, saveRest, recover, getFile, ...others] = stepsOf(pageText('docs/restore.md'));
    const follow = async (...steps: readonly (Step | undefined)[]): Promise<void> => {
      for (const step of steps) {
        if (step?.kind !== 'type') throw new Error('a page has changed');
        for (const node of step.nodes) await site.type(node, REPOSITORIES + step.script);
      }
    };
    const sql = async (text: string): Promise<string> => {
      await site.becomes('n1', `ssh "$(${WHERE})" pg_isready`);
      return site.type('n1', `echo "${text}" | ssh "$(${WHERE})" 'su - postgres -c "psql -qAt"'`);
    };
    const upperOf = (node: string): string => path.join(site.hosts.base, node, 'upper');
    try {
      await site.prepare();
      await Promise.all(NODES.map((node) => site.powerOn(node)));
      await follow(install, setUp);
      await sql("create table notes (note text); insert into notes values ('saved')");
      await site.type('n2', `${REPOSITORIES}restic init; borg init -e none`);
      await follow(...stepsOf(pageText('docs/backups.md')), saveRest, getFile, ...others);
      await site.type(
        'n2',
        `${REPOSITORIES}restic dump latest /db.tar | udrbd backup --check -
        borg extract --stdout "::$(borg list --short)" | udrbd backup --check -
        zstd -dc db.tar.zst | udrbd backup --check -; systemctl is-active drbd-backup@db.timer`,
      );
      expect(await site.type('n1', 'cat PG_VERSION')).toBe('17\n');

      await site.type(
        'n1',
        'crm --wait resource move services-db n3 || true; crm resource clear services-db',
      );
      await sql('delete from notes');
      await follow(overwrite);
      expect(await sql('table notes')).toBe('saved\n');

      for (const node of NODES) await site.powerOff(node);
      const saved = path.join(site.hosts.base, 'saved');
      fs.renameSync(path.join(upperOf('n1'), 'backup'), saved);
      for (const node of NODES) await site.hosts.wipe(node);
      fs.renameSync(saved, path.join(upperOf('n1'), 'backup'));
      await Promise.all(NODES.map((node) => site.powerOn(node)));
      await follow(install, recover);
      expect(await sql('table notes')).toBe('saved\n');
    } finally {
      await site.hosts.destroy();
    }
  },
  40 * 60_000,
);
