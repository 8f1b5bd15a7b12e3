/** Plays one role of the actors benchmark. */
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import type { Role } from "./kit.js";
import { type RoleName, ROLES } from "./roles.js";

const { name, input } = programInput() as { readonly name: RoleName; readonly input: never };
const role: Role = await ROLES[name](input);
answerParent(async (question) => {
  if (!Object.hasOwn(question as object, "stop")) return role.answer(question as never);
  await role[Symbol.asyncDispose]();
  return {};
});
reportToParent({});
