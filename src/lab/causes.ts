/** What `drbdadm why` knows of a lab's hosts. */
import { loadConfig } from '../config/load-config';
import { causesOn } from '../drbdadm/why/causes';
import { hostState } from './daemons';
import { type Lab } from './lab';
import { hostEnvironment } from './lab-host';

export async function causes({ hosts, configFile }: Lab): Promise<readonly string[]> {
  const running = hosts.filter((host) => hostState(host) === 'up');
  const asked = running.map((host) => {
    const { name } = host;
    const env = hostEnvironment(host, configFile);
    return causesOn({
      name,
      env,
      load: () => loadConfig({ configFile: env.UDRBD_CONFIG, nodeName: name, inherit: true }),
    });
  });
  const said = (await Promise.all(asked)).flatMap((texts, index) =>
    texts.map((text) => ({ text, host: running[index]?.name })),
  );
  return [...Map.groupBy(said, ({ text }) => text)].map(
    ([text, all]) => `${all.map(({ host }) => host).join(', ')}: ${text}`,
  );
}
