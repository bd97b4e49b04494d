import js from "@eslint/js";

export default [
  { ignores: ["web/vendor"] },
  js.configs.recommended,
  {
    rules: {
      eqeqeq: "error",
      "max-len": ["error", 100],
      "max-lines": ["error", 800],
      "max-lines-per-function": ["error", 70],
      "no-eval": "error",
      "no-new-func": "error",
      "no-var": "error",
      "prefer-const": "error",
    },
  },
  // TypeScript checks these files and knows the browser's globals.
  { files: ["web/**"], rules: { "no-undef": "off" } },
  {
    files: ["tests/**"],
    languageOptions: { globals: { fetch: "readonly", process: "readonly", URL: "readonly" } },
  },
];
