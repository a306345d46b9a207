// SPDX-License-Identifier: Apache-2.0
declare module "*.vue" {
  import type { DefineComponent } from "vue";
  const component: DefineComponent<object, object, unknown>;
  export default component;
}

// The members of the modules' files dashboard.json, which scripts/modules.js gathers.
declare module "modules:alarms" {
  type Texts = { title: string; advice: string };
  const byKind: Record<string, { remedy: string; en: Texts; zh: Texts }>; // remedy: a name of lib/remedies.ts
  export default byKind;
}
declare module "modules:sentences" {
  const inChinese: Record<string, string>; // as i18n/zh-said.json
  export default inChinese;
}
