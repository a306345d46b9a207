// SPDX-License-Identifier: Apache-2.0
import { createApp } from "vue";
import "./shared";
import App from "./App.vue";
import { i18n } from "./i18n";
import { sessionFind } from "./lib/session";
import { router } from "./router";

void sessionFind().then(() => createApp(App).use(i18n).use(router).mount("#app"));
