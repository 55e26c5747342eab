/** What `drbdadm why` knows of a lab's hosts, in a line for each resource. */
import { ControlError } from '../control/channel/control-error';
import { diagnoseHost } from '../control/diagnosis/diagnose';
import { Weight } from '../control/diagnosis/finding';
import { HostQuestions } from '../drbdadm/why/ask-host';
import { hostState } from './daemons';
import { type Lab } from './lab';
import { hostEnvironment, type LabHost } from './lab-host';

async function causesOn(lab: Lab, host: LabHost): Promise<readonly string[]> {
  const questions = new HostQuestions({ name: host.name, env: hostEnvironment(host, lab.configFile) });
  try {
    return (await questions.states()).flatMap((state) => {
      const titles = diagnoseHost(state).flatMap(({ weight, title }) =>
        weight > Weight.Note ? [title] : [],
      );
      return titles.length === 0 ? [] : [`${host.name}: ${state.name}: ${titles.join('; ')}`];
    });
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    return [];
  } finally {
    questions.close();
  }
}

export async function causes(lab: Lab): Promise<readonly string[]> {
  const running = lab.hosts.filter((host) => hostState(host) === 'up');
  return (await Promise.all(running.map((host) => causesOn(lab, host)))).flat();
}
