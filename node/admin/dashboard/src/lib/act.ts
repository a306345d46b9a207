// SPDX-License-Identifier: Apache-2.0
// What changes something: asked for first where it destroys, and its result said.
import { ElMessage, ElMessageBox } from "element-plus";
import { ApiError, errorText, onChangePending } from "../api/http";
import { t } from "../i18n";
import { plain } from "./names";

// The warning stays until it is closed: it may be about a revocation, and a logout leaves the page.
onChangePending((nodes) => {
  ElMessage.closeAll("warning");
  ElMessage({ message: plain(t("error.pending", { nodes })), type: "warning", duration: 0, showClose: true });
});

export async function isSure(title: string, text: string, button: string): Promise<boolean> {
  try {
    await ElMessageBox.confirm(plain(text), title, {
      confirmButtonText: button,
      cancelButtonText: t("act.cancel"),
      confirmButtonClass: "el-button--danger",
      type: "warning",
      autofocus: false,
    });
    return true;
  } catch {
    return false;
  }
}

// done: the message of success, or a function that returns it afterwards.
export async function act(done: string | (() => string), run: () => Promise<unknown>): Promise<boolean> {
  try {
    await run();
    ElMessage.closeAll("error");
    ElMessage.closeAll("success"); // the newest counts: beyond the most that are shown, a new one would not be
    const text = typeof done === "string" ? done : done();
    if (text) ElMessage({ message: plain(text), type: "success" });
    return true;
  } catch (e) {
    if (!(e instanceof ApiError)) throw e;
    ElMessage.closeAll("success");
    ElMessage({ message: plain(errorText(e)), type: "error", duration: 6000, showClose: true });
    return false;
  }
}

// As act(), for a change that the operator can cancel: run then returns nothing, and no success is shown.
export async function actUnlessCancelled(done: string, run: () => Promise<unknown>): Promise<void> {
  let result: unknown;
  await act(() => (result ? done : ""), async () => (result = await run()));
}

// Asks with the sentence of hits() before the text. If they cannot be counted, that is said, and nothing is changed.
export async function isSureOf(title: string, hits: () => Promise<string>, text: string): Promise<boolean> {
  let counted = "";
  return (await act("", async () => (counted = await hits()))) && isSure(title, `${counted} ${text}`.trim(), title);
}
