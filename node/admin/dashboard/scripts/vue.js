// SPDX-License-Identifier: Apache-2.0
// Compiles Vue's single-file components to TypeScript.
import { compileScript, compileTemplate, parse } from "vue/compiler-sfc";

const pascalCase = (tag) => tag.replace(/(?:^|-)(\w)/g, (_, letter) => letter.toUpperCase());

// Templates use <el-button> without an import. Replaces Vue's look-up at run time with the export of src/element.ts.
function importElements(code) {
  const linked = code.replace(/_resolveComponent\("(el-[a-z-]+)"\)/g, (_, tag) => `_element.${pascalCase(tag)}`);
  return `import * as _element from "element-plus";\n${linked}`;
}

// Returns the component as a module. Throws the first syntax error.
export function compileComponent(source, filename, isProd) {
  const { descriptor, errors } = parse(source, { filename, sourceMap: false, templateParseOptions: { comments: false } });
  if (errors.length) throw errors[0];
  if (descriptor.styles.length) throw new Error(`${filename}: styles belong in src/style`);
  if (descriptor.script) throw new Error(`${filename}: use <script setup>`);
  const options = { id: filename, filename, isProd };
  if (descriptor.scriptSetup) return importElements(compileScript(descriptor, { ...options, inlineTemplate: true, sourceMap: false }).content);
  const template = compileTemplate({ ...options, source: descriptor.template.content, ast: descriptor.template.ast });
  if (template.errors.length) throw template.errors[0];
  return importElements(`${template.code}\nexport default { render };`);
}
