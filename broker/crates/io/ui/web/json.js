// Formats JSON for reading, without parsing its numbers.

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\[\s*\]|\{\s*\}|[[\]{},:]|\s+/g;
const INDENT_MAX = 20;

/** Resolves the escapes that JSON does not need. The text may be cut. @param {string} source */
export function unescape(source) {
  if (!/^\s*[[{"]/.test(source)) return source;
  return source.replace(/\\(?:u([\da-fA-F]{4})|[^])/g, (escape, hex) => {
    if (!hex) return escape === "\\/" ? "/" : escape;
    const character = String.fromCharCode(parseInt(hex, 16));
    return character < " " || "\"\\".includes(character) ? escape : character;
  });
}

/** Indents and unescapes JSON, and returns any other text as it is. @param {string} source */
export function indent(source) {
  let depth = 0;
  const newline = () => `\n${"  ".repeat(Math.min(depth, INDENT_MAX))}`;
  try {
    JSON.parse(source);
    return source.replace(TOKEN, (token) => {
      switch (token) {
        case "{": case "[": depth += 1; return token + newline();
        case "}": case "]": depth -= 1; return newline() + token;
        case ",": return token + newline();
        case ":": return ": ";
        default: return unescape(token.trim());
      }
    });
  } catch {
    return source;
  }
}
