// Builds a value for a schema, for the user to edit. Types from other subjects become null.

/** Bounds the work for recursive and widely shared types. */
const VALUES_MAX = 500;
const UUID = "123e4567-e89b-12d3-a456-426614174000";
const INSTANT = "2026-12-31T23:59:00Z";
/** @type {[RegExp, unknown][]} By logical type, format or type name, in any of the languages. */
const SCALARS = [
  [/^(timestamp-.*|date-time|google\.protobuf\.Timestamp)$/, INSTANT],
  [/^local-timestamp-/, INSTANT.slice(0, -1)],
  [/^time-/, "23:59:00"],
  [/^date$/, "2026-12-31"],
  [/^uuid$/, UUID],
  [/^(string|bytes)$/, "text"],
  [/^bool(ean)?$/, false],
  [/^(decimal|double|float|integer|long|number|[su]?int\d*|s?fixed\d+)$/, 0],
];

/** @param {unknown} name */
const scalar = (name) => SCALARS.find(([pattern]) => pattern.test(String(name)))?.[1];

/**
 * @param {Pick<SubjectDetail, "format" | "text">} subject
 * @param {string} message The Protobuf message; by default the first.
 * @returns {string | undefined} JSON.
 */
export function example({ format, text }, message = "") {
  let budget = VALUES_MAX;
  /** @type {Set<unknown>} */
  const open = new Set();
  /** @type {Guard} */
  const guard = (type, build) => {
    if (open.has(type) || (budget -= 1) < 0) return null;
    open.add(type);
    const value = build();
    open.delete(type);
    return value;
  };
  try {
    const value = format === "PROTOBUF"
      ? protobuf(text, message, guard)
      : (format === "AVRO" ? avro : jsonSchema)(JSON.parse(text), guard);
    return value === null ? undefined : JSON.stringify(value);
  } catch {
    return undefined;
  }
}

/** @typedef {(type: unknown, build: () => unknown) => unknown} Guard Yields null in a cycle. */

/** @param {string} name */
const shortName = (name) => name.split(".").at(-1);

/** @param {any} root @param {Guard} guard */
function avro(root, guard) {
  const named = new Map();
  /** @param {any} type @returns {unknown} */
  const value = (type) => {
    if (Array.isArray(type)) return value(type.find((it) => it !== "null") ?? "null");
    if (typeof type === "string") {
      const declared = named.get(shortName(type));
      return declared ? value(declared) : scalar(type) ?? null;
    }
    if (type.name) named.set(shortName(type.name), type);
    /** @type {{ name: string, type: unknown }[] | undefined} */
    const fields = type.fields;
    if (fields) {
      return guard(type, () => Object.fromEntries(fields.map((it) => [it.name, value(it.type)])));
    }
    if (type.items) return [value(type.items)].filter((it) => it !== null);
    if (type.values) return {};
    return scalar(type.logicalType) ?? type.symbols?.[0] ?? value(type.type);
  };
  return value(root);
}

/** @param {any} root @param {Guard} guard */
function jsonSchema(root, guard) {
  /** @param {any} type @returns {unknown} */
  const value = (type) => !type ? null : guard(type, () => {
    /** @type {string[] | undefined} */
    const path = type.$ref?.startsWith("#") ? type.$ref.split("/").slice(1) : undefined;
    if (path) return value(path.reduce((parent, name) => parent?.[name], root));
    const given = type.const ?? type.examples?.[0] ?? type.default ?? type.enum?.[0];
    if (given !== undefined) return given;
    if (type.properties) {
      const properties = Object.entries(type.properties);
      return Object.fromEntries(properties.map(([name, it]) => [name, value(it)]));
    }
    const name = [type.type].flat().find((it) => it !== "null");
    if (name === "object") return {};
    if (name === "array") return [value(type.items)].filter((it) => it !== null);
    /** @type {any[] | undefined} */
    const choices = type.oneOf ?? type.anyOf;
    if (choices) return value(choices.find((it) => it.type !== "null"));
    return (name === "string" ? scalar(type.format) : undefined) ?? scalar(name) ?? null;
  });
  return value(root);
}

/** @param {string} text @param {string} wanted @param {Guard} guard */
function protobuf(text, wanted, guard) {
  /** @typedef {{ kind?: string, fields: string[][] }} Block */
  /** @type {Map<string, Block>} */
  const blocks = new Map();
  /** @type {Block[]} */
  const stack = [];
  const code = text.replace(/"(?:[^"\\]|\\.)*"|\/\/.*|\/\*[^]*?\*\//g, " ");
  for (const part of code.split(/(?<=[;{}])/)) {
    const [, kind, name] = /\b(message|enum|oneof) (\w+) ?\{/.exec(part.replace(/\s+/g, " ")) ?? [];
    const words = part.split("=")[0].trim().split(/\s+/);
    if (part.includes("=") && words[0] !== "option") stack.at(-1)?.fields.push(words);
    if (part.endsWith("{")) stack.push({ kind, fields: [] });
    if (kind && kind !== "oneof") blocks.set(name, stack[stack.length - 1]);
    const closed = part.endsWith("}") ? stack.pop() : undefined;
    if (closed?.kind === "oneof") stack.at(-1)?.fields.push(...closed.fields.slice(0, 1));
  }
  /** @param {string[]} words A field's label, type and name. */
  const field = (words) => {
    const [type, name] = words.slice(-2);
    const one = type.endsWith(">") ? {} : value(type);
    return [name, words[0] === "repeated" ? [one].filter((it) => it !== null) : one];
  };
  /** @param {string} type @returns {unknown} */
  const value = (type) => {
    const block = blocks.get(shortName(type) ?? "");
    if (!block) return scalar(type) ?? null;
    if (block.kind === "enum") return block.fields[0][0];
    return guard(block, () => Object.fromEntries(block.fields.map(field)));
  };
  return value(wanted || ([...blocks].find(([, it]) => it.kind === "message")?.[0] ?? ""));
}
