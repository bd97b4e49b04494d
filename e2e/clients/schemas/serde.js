// Confluent's JavaScript serializers. round_trip.py describes the requests.

import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { Agent } from "node:https";
import { createRequire } from "node:module";
import { env, stdin, stdout } from "node:process";
import { createInterface } from "node:readline";

// Unlike import, require searches NODE_PATH.
const require = createRequire(import.meta.url);
const confluent = require("@confluentinc/schemaregistry");
const protobuf = require("@bufbuild/protobuf");
const { FileDescriptorSetSchema } = require("@bufbuild/protobuf/wkt");

const { VALUE } = confluent.SerdeType;

function connect({ url, password }) {
  return new confluent.SchemaRegistryClient({
    baseURLs: [url],
    basicAuthCredentials: {
      credentialsSource: "USER_INFO",
      userInfo: `${env.KAFKA_USER}:${password}`,
    },
    createAxiosDefaults: { httpsAgent: new Agent({ ca: readFileSync(env.CA_FILE) }) },
  });
}

function orderType(schema) {
  const files = protobuf.fromBinary(FileDescriptorSetSchema, Buffer.from(schema, "base64"));
  return protobuf.createFileRegistry(files).getMessage("shop.Order");
}

async function write(client, request) {
  const { type, topic, schema, reference, record, register, derive, normalize } = request;
  if (type === "PROTOBUF") {
    const order = orderType(schema);
    const registry = protobuf.createMutableRegistry(order);
    const conf = { autoRegisterSchemas: register, normalizeSchemas: normalize, registry };
    const serializer = new confluent.ProtobufSerializer(client, VALUE, conf);
    return serializer.serialize(topic, protobuf.fromJson(order, record));
  }
  const Serializer = type === "AVRO" ? confluent.AvroSerializer : confluent.JsonSerializer;
  if (derive) {
    return new Serializer(client, VALUE, { autoRegisterSchemas: true }).serialize(topic, record);
  }
  const { name } = reference;
  await client.register(name, { schemaType: type, schema: reference.schema });
  const info = { schemaType: type, schema, references: [{ name, subject: name, version: 1 }] };
  const useSchemaId = await client[register ? "register" : "getId"](`${topic}-value`, info);
  return new Serializer(client, VALUE, { useSchemaId, validate: true }).serialize(topic, record);
}

async function read(client, { type, topic, schema, data }) {
  const Deserializer = {
    AVRO: confluent.AvroDeserializer,
    JSON: confluent.JsonDeserializer,
    PROTOBUF: confluent.ProtobufDeserializer,
  }[type];
  const deserializer = new Deserializer(client, VALUE, { useLatestVersion: true, validate: true });
  const record = await deserializer.deserialize(topic, Buffer.from(data, "base64"));
  return type === "PROTOBUF" ? protobuf.toJson(orderType(schema), record) : record;
}

async function handle(request) {
  const client = connect(request);
  return request.data ? read(client, request) : (await write(client, request)).toString("base64");
}

for await (const line of createInterface({ input: stdin })) {
  const response = await handle(JSON.parse(line)).then(
    (result) => ({ result }),
    (error) => ({ error: `${error.status ?? ""} ${error}` }),
  );
  stdout.write(`${JSON.stringify(response)}\n`);
}
