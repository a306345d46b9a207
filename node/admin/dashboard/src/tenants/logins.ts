// SPDX-License-Identifier: Apache-2.0
// The logins of tenants and of back ends, in the built-in database.
import { api } from "../api/broker";
import type { Listener } from "../api/types";
import { t } from "../i18n";
import { draftLoad, draftSave, entryOf } from "../lib/aclDraft";
import { connectLine, endpointOf, type Endpoint } from "../lib/connectLine";
import { deviceChange } from "../lib/deviceChange";
import { name } from "../lib/names";

const NAME_BYTES_MAX = 128;

export interface NewLogin {
  user: string;
  password: string;
  at?: Endpoint;
  line?: string;
  failedNodes: string[]; // that cannot open one of its listeners
  lacksRights: boolean; // the ACL allows the user no topic, or has not got the entry that was asked for
}

interface Rights {
  isSuperuser?: boolean;
  allowsAll?: boolean; // an ACL entry for #, behind those that the name has
}

// 100 random bits, without the characters that look alike.
export const passwordNew = (): string => Array.from(crypto.getRandomValues(new Uint8Array(20)), (byte) => "abcdefghijkmnpqrstuvwxyz23456789"[byte % 32]).join("");

// Whether a name can be a level of a topic and one side of USER@TENANT, and has only characters that can be seen.
export const isGoodName = (text: string): boolean => !/^\$|[/+#@]/.test(text) && name(text, Infinity) === text && new TextEncoder().encode(text).length <= NAME_BYTES_MAX;

// command: a Mosquitto client with its own options. Returns undefined if the operator has cancelled.
export async function loginAdd(user: string, password: string, listeners: Listener[], command: string[], { isSuperuser = false, allowsAll = false }: Rights): Promise<NewLogin | undefined> {
  if (!(await deviceChange(t("device.changed.user", { name: user }), (query) => api.deviceUserAdd({ user_id: user, password, is_superuser: isSuperuser }, query)))) return undefined;
  // The entry follows the user, so that a name which is taken gains nothing. A failure from here on must not hide the password.
  const lacksEntry = allowsAll && !(await draftLoad("users", user, [entryOf("allow", "#")]).then(draftSave).catch(() => false));
  const at = endpointOf(listeners, location.hostname);
  const stored = await api.deviceUsers({ user_id: user }).catch(() => undefined);
  const failedNodes = [...new Set(listeners.flatMap((l) => l.node_status ?? []).filter((on) => on.error).map((on) => on.node))];
  return { user, password, at, failedNodes, line: at && connectLine(command, at, user, password), lacksRights: lacksEntry || stored?.data[0]?.acl?.topics === "none" };
}
