// SPDX-License-Identifier: Apache-2.0
// Who is logged in. The token lives as long as a tab of this browser, and is in no address: a new tab asks the others for it.
import { reactive } from "vue";

interface Session {
  token: string;
  username: string;
  displayName: string; // "": a login with a password
  role: string;
  version: string;
}
const KEPT = "covey.session";
const NOBODY: Session = { token: "", username: "", displayName: "", role: "", version: "" };
const ANSWER_MS = 200;
const ASKED = "who";

function kept(): Session {
  try {
    return { ...NOBODY, ...JSON.parse(sessionStorage.getItem(KEPT) ?? "{}") };
  } catch {
    return { ...NOBODY };
  }
}

export const session = reactive<Session>(kept());

export function sessionSet(next: Session) {
  Object.assign(session, next);
  sessionStorage.setItem(KEPT, JSON.stringify(next));
}

export function sessionEnd() {
  onAnswer = null;
  Object.assign(session, NOBODY);
  sessionStorage.removeItem(KEPT);
}

// Only pages of the same origin hear each other.
const tabs = new BroadcastChannel(KEPT);
let onAnswer: (() => void) | null = null; // this tab has asked
tabs.onmessage = ({ data }: MessageEvent<typeof ASKED | Session>) => {
  if (data === ASKED) {
    if (session.token) tabs.postMessage({ ...session });
  } else if (onAnswer && !session.token) {
    sessionSet({ ...NOBODY, ...data });
    onAnswer();
  }
};

// Before the first page is chosen.
export async function sessionFind(): Promise<void> {
  if (session.token) return;
  await new Promise<void>((resolve) => {
    onAnswer = resolve;
    setTimeout(resolve, ANSWER_MS);
    tabs.postMessage(ASKED);
  }); // a tab that is busy answers later: the login page goes on then
}

// Viewers look and do not act. The API decides; here it only means which buttons are shown.
export const mayAct = () => session.role !== "viewer";
