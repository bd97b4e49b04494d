// Confluent's Go serializers. round_trip.py describes the requests.
package main

import (
	"encoding/base64"
	"encoding/json"
	"log"
	"os"

	registry "github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"github.com/jhump/protoreflect/desc"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type request struct {
	URL, Password, Topic, Type, Schema string
	Reference                          struct{ Name, Schema string }
	Record                             json.RawMessage
	Register, Derive, Normalize        bool
	Data                               []byte
}

// Order is the type from which the serializers derive a schema.
type Order struct {
	Quantity float64  `avro:"quantity" json:"quantity"`
	Customer Customer `avro:"customer" json:"customer"`
}

type Customer struct {
	Name string `avro:"name" json:"name"`
}

// dynamicOrder stands in for generated code, whose descriptor the serializer would find by itself.
type dynamicOrder struct{ *dynamicpb.Message }

func (o dynamicOrder) GetMessageDescriptor() *desc.MessageDescriptor {
	return must(desc.WrapMessage(o.Descriptor()))
}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for input.More() {
		var r request
		check(input.Decode(&r))
		conf := registry.NewConfigWithBasicAuthentication(r.URL, os.Getenv("KAFKA_USER"), r.Password)
		conf.SslCaLocation = os.Getenv("CA_FILE")
		client := must(registry.NewClient(conf))
		handle := write
		if r.Data != nil {
			handle = read
		} else if r.Derive {
			handle = writeDerived
		}
		if result, err := handle(client, r); err != nil {
			check(output.Encode(map[string]any{"error": err.Error()}))
		} else {
			check(output.Encode(map[string]any{"result": result}))
		}
		check(client.Close())
	}
}

func write(client registry.Client, r request) (any, error) {
	if r.Type == "PROTOBUF" {
		message := newOrder(r)
		check(protojson.Unmarshal(r.Record, message))
		conf := protobuf.NewSerializerConfig()
		conf.AutoRegisterSchemas, conf.NormalizeSchemas = r.Register, r.Normalize
		serializer := must(protobuf.NewSerializer(client, serde.ValueSerde, conf))
		return serializer.Serialize(r.Topic, dynamicOrder{message})
	}
	id, err := schemaID(client, r)
	if err != nil {
		return nil, err
	}
	var record map[string]any
	check(json.Unmarshal(r.Record, &record))
	if r.Type == "AVRO" {
		conf := avrov2.NewSerializerConfig()
		conf.AutoRegisterSchemas, conf.UseSchemaID = false, id
		serializer := must(avrov2.NewSerializer(client, serde.ValueSerde, conf))
		return serializer.Serialize(r.Topic, &record)
	}
	conf := jsonschema.NewSerializerConfig()
	conf.AutoRegisterSchemas, conf.UseSchemaID, conf.EnableValidation = false, id, true
	serializer := must(jsonschema.NewSerializer(client, serde.ValueSerde, conf))
	return serializer.Serialize(r.Topic, &record)
}

func writeDerived(client registry.Client, r request) (any, error) {
	var order Order
	check(json.Unmarshal(r.Record, &order))
	if r.Type == "AVRO" {
		conf := avrov2.NewSerializerConfig()
		return must(avrov2.NewSerializer(client, serde.ValueSerde, conf)).Serialize(r.Topic, &order)
	}
	conf := jsonschema.NewSerializerConfig()
	return must(jsonschema.NewSerializer(client, serde.ValueSerde, conf)).Serialize(r.Topic, &order)
}

func schemaID(client registry.Client, r request) (int, error) {
	name := r.Reference.Name
	info := registry.SchemaInfo{SchemaType: r.Type, Schema: r.Reference.Schema}
	if _, err := client.Register(name, info, false); err != nil {
		return 0, err
	}
	info.Schema = r.Schema
	info.References = []registry.Reference{{Name: name, Subject: name, Version: 1}}
	if r.Register {
		return client.Register(r.Topic+"-value", info, false)
	}
	return client.GetID(r.Topic+"-value", info, false)
}

func read(client registry.Client, r request) (any, error) {
	var record map[string]any
	switch r.Type {
	case "AVRO":
		conf := avrov2.NewDeserializerConfig()
		conf.UseLatestVersion = true
		deserializer := must(avrov2.NewDeserializer(client, serde.ValueSerde, conf))
		return &record, deserializer.DeserializeInto(r.Topic, r.Data, &record)
	case "JSON":
		conf := jsonschema.NewDeserializerConfig()
		conf.UseLatestVersion, conf.EnableValidation = true, true
		deserializer := must(jsonschema.NewDeserializer(client, serde.ValueSerde, conf))
		return &record, deserializer.DeserializeInto(r.Topic, r.Data, &record)
	}
	conf := protobuf.NewDeserializerConfig()
	deserializer := must(protobuf.NewDeserializer(client, serde.ValueSerde, conf))
	check(deserializer.ProtoRegistry.RegisterMessage(newOrder(r).Type()))
	message, err := deserializer.Deserialize(r.Topic, r.Data)
	if err != nil {
		return nil, err
	}
	return json.RawMessage(must(protojson.Marshal(message.(proto.Message)))), nil
}

func newOrder(r request) *dynamicpb.Message {
	var files descriptorpb.FileDescriptorSet
	check(proto.Unmarshal(must(base64.StdEncoding.DecodeString(r.Schema)), &files))
	found := must(must(protodesc.NewFiles(&files)).FindDescriptorByName("shop.Order"))
	return dynamicpb.NewMessage(found.(protoreflect.MessageDescriptor))
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}
