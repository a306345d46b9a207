// SPDX-License-Identifier: Apache-2.0
// The state of a form while it is sent, and the broker's refusal, which the form shows.
import { ref, shallowRef, type Ref, type ShallowRef } from "vue";
import { ApiError } from "../api/http";
import { act } from "./act";

interface Submission {
  isBusy: Ref<boolean>;
  error: ShallowRef<ApiError | null>;
  // send: makes the requests, and returns the message of success.
  submit: (send: () => Promise<string>) => Promise<void>;
}

export function useSubmit(onDone: () => void): Submission {
  const isBusy = ref(false);
  const error = shallowRef<ApiError | null>(null);
  async function submit(send: () => Promise<string>): Promise<void> {
    if (isBusy.value) return;
    isBusy.value = true;
    try {
      await act(await send(), async () => onDone());
    } catch (e) {
      if (!(e instanceof ApiError)) throw e;
      error.value = e;
    } finally {
      isBusy.value = false;
    }
  }
  return { isBusy, error, submit };
}
