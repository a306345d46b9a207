// SPDX-License-Identifier: Apache-2.0
// What this node's settings say about tenants.
import { shallowRef } from "vue";
import { api } from "../api/broker";
import type { ConfigKey, Listener } from "../api/types";
import { endpointOf } from "../lib/connectLine";
import { switchOn } from "../lib/deviceChange";
import { entriesOf } from "../lib/keyValues";
import { usePoll } from "../lib/poll";
import { listenerKey } from "../sections/fields";

export const ATTRS_KEY = "mqtt.client_attrs";
export const BY_NAME = "${username_domain}";

export interface Setup {
  keys: Map<string, ConfigKey>;
  source?: string; // the template of the attribute tenant; undefined: tenants are off
  hasPasswords: boolean;
  hasAcl: boolean;
  listeners: Listener[];
  forTenants: Listener[];
  byName: Listener[]; // those of forTenants that take the tenant from the user name
  forBackEnds: (Listener & { users: string[] })[];
}

// The node writes a map as JSON. undefined: the key is empty or auto.
export const mapOf = <T = string>(k?: ConfigKey): Record<string, T> | undefined => (k?.value.startsWith("{") ? JSON.parse(k.value) : undefined);

export async function setupLoad(): Promise<Setup> {
  const [all, listeners, switches] = await Promise.all([api.configKeys(), api.listeners(), api.deviceSwitches()]);
  const keys = new Map(all.map((k) => [k.key, k])), common = mapOf(keys.get(ATTRS_KEY));
  const own = (l: Listener, tail: string) => keys.get(`${listenerKey(l.id)}.${tail}`);
  const sourceOf = (l: Listener) => (mapOf(own(l, "client_attrs")) ?? common)?.tenant;
  const enabled = listeners.filter((l) => l.enable !== false), forTenants = enabled.filter(sourceOf);
  return {
    keys, listeners, forTenants,
    source: forTenants.length ? sourceOf(forTenants[0]) : common?.tenant,
    hasPasswords: switches.every((s) => s.name !== "authentication" || s.in_force),
    hasAcl: switches.some((s) => s.name === "authorization" && s.in_force),
    byName: forTenants.filter((l) => sourceOf(l) === BY_NAME),
    forBackEnds: enabled.filter((l) => !sourceOf(l) && own(l, "all_tenants")?.value === "true").map((l) => ({ ...l, users: entriesOf(own(l, "allowed_users")?.value ?? "") })),
  };
}

// The listeners for a device with this user name. undefined: each of them needs a name of the form USER@TENANT.
export function deviceListeners({ listeners, forTenants, byName, forBackEnds }: Setup, user: string): Listener[] | undefined {
  if (!forTenants.length) return listeners;
  if (/.@./.test(user)) return forTenants;
  const takesName = (l: Listener) => endpointOf([l], "") && !byName.includes(l) && !forBackEnds.some(({ id }) => id === l.id);
  return [forTenants, listeners].map((some) => some.filter(takesName)).find((some) => some.length);
}

export function useSetup() {
  const setup = shallowRef<Setup>();
  return { setup, setupPoll: usePoll(async () => void (setup.value = await setupLoad()), 30000) };
}

// Turns the built-in database on. Returns false if the operator has cancelled.
export const passwordsRequire = async (setup: Setup): Promise<boolean> => setup.hasPasswords || switchOn("authentication");
