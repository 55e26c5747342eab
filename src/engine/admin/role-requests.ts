/** primary and secondary (engine.md 8.1). */
import { isSuccess, StateCode } from '../../control/contract/codes';
import { type SetRole } from '../../control/contract/requests';
import { Role } from '../../control/contract/states';
import { openerTexts } from '../facts/opener-texts';
import { type Resource } from '../model/objects';
import { noteWhyPrimary, setRole } from '../roles/set-role';
import { type Answer, refuse } from './answer';

export function setRoleRequest(resource: Resource, request: SetRole, answer: Answer): void {
  const { force, command } = request;
  const role = command === 'primary' ? Role.Primary : Role.Secondary;
  noteWhyPrimary(resource, role === Role.Primary ? 'command' : 'openers');
  setRole(resource, role, { force, tag: command, awaitsPeers: !force }, (code, infoTexts) => {
    if (resource.now.role !== Role.Primary) noteWhyPrimary(resource, 'openers');
    if (isSuccess(code)) return answer({ code, infoTexts: [] });
    const openers = code === StateCode.DeviceInUse ? openerTexts(resource, code) : [];
    answer(refuse(code, ...infoTexts, ...openers));
  });
}
