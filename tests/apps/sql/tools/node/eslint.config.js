// SPDX-License-Identifier: Apache-2.0
module.exports = [
  require("@eslint/js").configs.recommended,
  { languageOptions: { sourceType: "commonjs", globals: { console: "readonly", process: "readonly" } } },
];
