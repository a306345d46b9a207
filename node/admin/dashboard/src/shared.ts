// SPDX-License-Identifier: Apache-2.0
// The modules of the chunk that all pages share: the node serves one file per connection, so small files are costly.
// esbuild makes a chunk of the modules that the same pages reach, and scripts/bundle.js lets every page import this file.
import "vue";
import "vue-i18n";
import "vue-router";
import "./element";
import "./api/broker";
import "./i18n";
import "./i18n/said";
import "./lib/act";
import "./lib/alarms";
import "./lib/clients";
import "./lib/csv";
import "./lib/format";
import "./lib/lazy";
import "./lib/list";
import "./lib/names";
import "./lib/nodes";
import "./lib/order";
import "./lib/poll";
import "./lib/save";
import "./lib/session";
import "./lib/sso";
import "./lib/theme";
import "./components/CopyButton.vue";
import "./components/DataTable.vue";
import "./components/Facts.vue";
import "./components/Icon.vue";
import "./components/ListTools.vue";
import "./components/LookSwitch.vue";
import "./components/MainButton.vue";
import "./components/Mark.vue";
import "./components/PageHead.vue";
import "./components/Pager.vue";
import "./components/PasswordFields.vue";
import "./components/Problem.vue";
import "./components/StateTag.vue";
