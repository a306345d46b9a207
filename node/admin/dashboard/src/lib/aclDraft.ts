// SPDX-License-Identifier: Apache-2.0
// The ACL entries of one name while a form changes them.
import { api } from "../api/broker";
import type { DeviceRule, DeviceRulesOf } from "../api/types";
import { shadowsOf, type Shadow } from "./aclOrder";

export interface AclDraft {
  of: DeviceRulesOf;
  name: string;
  previous: DeviceRule[]; // as the node had them
  rules: DeviceRule[];
}

export const entryOf = (permission: string, topic: string): DeviceRule => ({ permission, action: "all", topic });

export const draftOf = (of: DeviceRulesOf, name: string, previous: DeviceRule[], added: DeviceRule[] = []): AclDraft =>
  ({ of, name, previous, rules: [...previous, ...added].map((rule) => ({ ...rule })) });

export const draftLoad = async (of: DeviceRulesOf, name: string, added: DeviceRule[] = []): Promise<AclDraft> =>
  draftOf(of, name, await api.deviceRulesGet(of, name), added);

export const draftSave = ({ of, name, rules, previous }: AclDraft): Promise<void> => api.deviceRulesSet(of, name, rules, previous);

export const draftShadows = ({ of, name, rules }: AclDraft): (Shadow | undefined)[] => shadowsOf(rules, { [of === "users" ? "username" : "clientid"]: name });
