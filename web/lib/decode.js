// Turns the bytes of a key, a value or a header into text. Pure functions.

const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const PROTOBUF_DEPTH_MAX = 16;

/** @param {NonNullable<Bytes>} value */
export const rawBytes = (value) =>
  typeof value === "string"
    ? new TextEncoder().encode(value)
    : Uint8Array.from(atob(value.base64), (c) => c.charCodeAt(0));

/** @param {Uint8Array} data */
export const base64 = (data) => btoa(Array.from(data, (b) => String.fromCharCode(b)).join(""));

/** @template T @param {() => T} read @returns {T | null} null when `read` throws */
function attempt(read) {
  try {
    return read();
  } catch {
    return null;
  }
}

/** @param {Uint8Array} data */
const hex = (data) => Array.from(data, (b) => b.toString(16).padStart(2, "0")).join(" ");

/** @param {Uint8Array} data */
function json(data) {
  const text = UTF8.decode(data);
  JSON.parse(text);
  return text;
}

/**
 * Big-endian with a sign, as Kafka's serializers write it.
 * @param {Uint8Array} data
 */
function integer(data) {
  if (![1, 2, 4, 8].includes(data.length)) throw new RangeError("no integer has this size");
  const bits = data.reduce((sum, b) => (sum << 8n) | BigInt(b), 0n);
  return String(BigInt.asIntN(8 * data.length, bits));
}

/**
 * UTF-8 without control characters, but for white space and a terminal's colours.
 * @param {Uint8Array} data
 */
const isText = (data) =>
  data.every((b) => b >= 32 || [9, 10, 13, 27].includes(b)) &&
  attempt(() => UTF8.decode(data)) != null;

/**
 * Protobuf without its schema, as JSON whose names are the field numbers.
 * @param {Uint8Array} data @param {number} depth @returns {string}
 */
function protobuf(data, depth = 0) {
  let at = 0;
  /** @param {number} size */
  function take(size) {
    if (size < 0 || at + size > data.length) throw new RangeError("a field is cut");
    at += size;
    return data.subarray(at - size, at);
  }
  function varint() {
    let sum = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const [b] = take(1);
      sum |= BigInt(b & 127) << shift;
      if (b < 128) return BigInt.asIntN(64, sum);
    }
    throw new RangeError("a number is too long");
  }
  /** @param {bigint} wireType */
  function field(wireType) {
    if (wireType === 0n) return String(varint());
    if (wireType === 1n || wireType === 5n) return `"${hex(take(wireType === 1n ? 8 : 4))}"`;
    if (wireType !== 2n) throw new RangeError("unknown wire type");
    const inner = take(Number(varint()));
    if (isText(inner)) return JSON.stringify(UTF8.decode(inner));
    const nested = depth < PROTOBUF_DEPTH_MAX && attempt(() => protobuf(inner, depth + 1));
    return nested || `"${hex(inner)}"`;
  }
  const fields = [];
  while (at < data.length) {
    const tag = varint();
    if (tag < 8n || tag >= 1n << 32n) throw new RangeError("no field has this number");
    fields.push(`"${tag >> 3n}": ${field(tag & 7n)}`);
  }
  return `{${fields.join(", ")}}`;
}

/**
 * Each one throws when the bytes are not in its format.
 * @type {Record<string, (data: Uint8Array) => string>}
 */
export const FORMATS = {
  JSON: json,
  Text: (data) => new TextDecoder("utf-8", { ignoreBOM: true }).decode(data),
  Integer: integer,
  Protobuf: protobuf,
  Hex: hex,
};

/**
 * The formats to try, the most likely one first.
 * @param {Uint8Array} data
 */
function guesses(data) {
  if (isText(data)) return ["JSON", "Text"];
  return data.length === 4 || data.length === 8 ? ["Protobuf", "Integer"] : ["Protobuf"];
}

/**
 * Decodes in the wanted format, or in the one that fits. Hex is the last resort.
 * @param {NonNullable<Bytes>} value @param {string} wanted
 * @returns {{format: string, text: string, remark?: string}}
 */
export function decode(value, wanted = "") {
  const data = rawBytes(value);
  for (const format of wanted ? [wanted] : guesses(data)) {
    const text = attempt(() => FORMATS[format](data));
    if (text != null) return { format, text };
  }
  if (wanted) return { ...decode(value), remark: `not valid as ${wanted}` };
  const plain = { format: "Hex", text: hex(data) };
  if (data.length <= 5 || data[0] !== 0) return plain;
  // A schema registry's serializers write a zero and the schema's id first.
  return { ...plain, remark: `schema ${integer(data.subarray(1, 5))} is not known here` };
}
