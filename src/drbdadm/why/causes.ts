/** What is wrong on a host, in a line for each resource. */
import { ControlError } from '../../program/control-error';
import { diagnoseHost } from '../../diagnosis/diagnose';
import { Weight } from '../../diagnosis/finding';
import { HostQuestions, type LocalHost } from './ask-host';

/** Empty where its daemon cannot be asked. */
export async function causesOn(host: LocalHost): Promise<readonly string[]> {
  const questions = new HostQuestions(host);
  try {
    return (await questions.states()).flatMap((state) => {
      const titles = diagnoseHost(state).flatMap(({ weight, title }) =>
        weight > Weight.Note ? [title] : [],
      );
      return titles.length === 0 ? [] : [`${state.name}: ${titles.join('; ')}`];
    });
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    return [];
  } finally {
    questions.close();
  }
}
