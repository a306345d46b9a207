// SPDX-License-Identifier: Apache-2.0
// Whether the first steps are shown: from when a node or cluster that nobody has used is seen, until they are closed, in this tab.
import { ref } from "vue";

const KEY = "covey.firstSteps";
const isOpen = ref(sessionStorage.getItem(KEY) === "open");

function set(state: "open" | "closed") {
  sessionStorage.setItem(KEY, state);
  isOpen.value = state === "open";
}

export const steps = {
  isOpen,
  begin: () => sessionStorage.getItem(KEY) === null && set("open"),
  close: () => set("closed"),
};
