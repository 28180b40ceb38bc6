// Generated from ../weaviate.proto by `npm run generate`.
import { type Method, noBytes, Reader, type Writer } from "../../../../grpc/wire.ts";
import type * as types from "./messages.ts";

function writeSearchRequest(writer: Writer, message: types.SearchRequest): void {
  if (message.collection !== undefined) writer.bytes(10, message.collection);
  if (message.consistency_level !== undefined) writer.integer(88, {"UNSPECIFIED":0,"ONE":1,"QUORUM":2,"ALL":3}[message.consistency_level]);
  if (message.properties !== undefined) writer.message(162, message.properties, writePropertiesRequest);
  if (message.metadata !== undefined) writer.message(170, message.metadata, writeMetadataRequest);
  if (message.limit !== undefined) writer.integer(240, message.limit);
  if (message.after !== undefined) writer.bytes(266, message.after);
  if (message.sort_by !== undefined) for (const item of message.sort_by) writer.message(274, item, writeSortBy);
  if (message.filters !== undefined) writer.message(322, message.filters, writeFilters);
  if (message.bm25_search !== undefined) writer.message(338, message.bm25_search, writeBM25);
  if (message.near_vector !== undefined) writer.message(346, message.near_vector, writeNearVector);
  if (message.uses_127_api !== undefined) writer.integer(816, Number(message.uses_127_api));
}

function writePropertiesRequest(writer: Writer, message: types.PropertiesRequest): void {
  if (message.non_ref_properties !== undefined) for (const item of message.non_ref_properties) writer.bytes(10, item);
}

function writeMetadataRequest(writer: Writer, message: types.MetadataRequest): void {
  if (message.uuid !== undefined) writer.integer(8, Number(message.uuid));
  if (message.vector !== undefined) writer.integer(16, Number(message.vector));
  if (message.distance !== undefined) writer.integer(40, Number(message.distance));
  if (message.score !== undefined) writer.integer(56, Number(message.score));
}

function writeSortBy(writer: Writer, message: types.SortBy): void {
  if (message.ascending !== undefined) writer.integer(8, Number(message.ascending));
  if (message.path !== undefined) for (const item of message.path) writer.bytes(18, item);
}

function writeFilters(writer: Writer, message: types.Filters): void {
  if (message.operator !== undefined) writer.integer(8, {"UNSPECIFIED":0,"EQUAL":1,"GREATER_THAN":3,"AND":7,"OR":8,"CONTAINS_ANY":12,"NOT":15}[message.operator]);
  if (message.filters !== undefined) for (const item of message.filters) writer.message(26, item, writeFilters);
  if (message.value_text !== undefined) writer.bytes(34, message.value_text);
  if (message.value_text_array !== undefined) writer.message(74, message.value_text_array, writeTextArray);
  if (message.target !== undefined) writer.message(162, message.target, writeFilterTarget);
}

function writeTextArray(writer: Writer, message: types.TextArray): void {
  if (message.values !== undefined) for (const item of message.values) writer.bytes(10, item);
}

function writeFilterTarget(writer: Writer, message: types.FilterTarget): void {
  if (message.property !== undefined) writer.bytes(10, message.property);
}

function writeBM25(writer: Writer, message: types.BM25): void {
  if (message.query !== undefined) writer.bytes(10, message.query);
  if (message.properties !== undefined) for (const item of message.properties) writer.bytes(18, item);
  if (message.search_operator !== undefined) writer.message(26, message.search_operator, writeSearchOperatorOptions);
}

function writeSearchOperatorOptions(writer: Writer, message: types.SearchOperatorOptions): void {
  if (message.operator !== undefined) writer.integer(8, {"UNSPECIFIED":0,"AND":2}[message.operator]);
}

function writeNearVector(writer: Writer, message: types.NearVector): void {
  if (message.vector_bytes !== undefined) writer.bytes(34, message.vector_bytes);
  if (message.targets !== undefined) writer.message(50, message.targets, writeTargets);
}

function writeTargets(writer: Writer, message: types.Targets): void {
  if (message.target_vectors !== undefined) for (const item of message.target_vectors) writer.bytes(10, item);
}

function readSearchReply(reader: Reader, end: number): types.SearchReply {
  const message: types.SearchReply = { results: [] };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 18: message.results.push(readSearchResult(reader, reader.end())); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readSearchResult(reader: Reader, end: number): types.SearchResult {
  const message: types.SearchResult = { properties: noPropertiesResult, metadata: noMetadataResult };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.properties = readPropertiesResult(reader, reader.end()); break;
      case 18: message.metadata = readMetadataResult(reader, reader.end()); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readPropertiesResult(reader: Reader, end: number): types.PropertiesResult {
  const message: types.PropertiesResult = { non_ref_props: noProperties };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 90: message.non_ref_props = readProperties(reader, reader.end()); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readProperties(reader: Reader, end: number): types.Properties {
  const message: types.Properties = { fields: [] };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.fields.push(readProperty(reader, reader.end())); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readProperty(reader: Reader, end: number): types.Property {
  const message: types.Property = { key: "", value: noPropertyValue };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.key = reader.bytes().toString(); break;
      case 18: message.value = readPropertyValue(reader, reader.end()); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readPropertyValue(reader: Reader, end: number): types.PropertyValue {
  const message: types.PropertyValue = { text_value: "" };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 106: message.text_value = reader.bytes().toString(); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readMetadataResult(reader: Reader, end: number): types.MetadataResult {
  const message: types.MetadataResult = { id: "", distance: 0, score: 0, vector_bytes: noBytes, vectors: [] };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.id = reader.bytes().toString(); break;
      case 61: message.distance = reader.float(); break;
      case 93: message.score = reader.float(); break;
      case 154: message.vector_bytes = reader.bytes(); break;
      case 186: message.vectors.push(readNamedVector(reader, reader.end())); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readNamedVector(reader: Reader, end: number): types.NamedVector {
  const message: types.NamedVector = { vector_bytes: noBytes };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 26: message.vector_bytes = reader.bytes(); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeBatchObjectsRequest(writer: Writer, message: types.BatchObjectsRequest): void {
  if (message.objects !== undefined) for (const item of message.objects) writer.message(10, item, writeBatchObject);
  if (message.consistency_level !== undefined) writer.integer(16, {"UNSPECIFIED":0,"ONE":1,"QUORUM":2,"ALL":3}[message.consistency_level]);
}

function writeBatchObject(writer: Writer, message: types.BatchObject): void {
  if (message.uuid !== undefined) writer.bytes(10, message.uuid);
  if (message.properties !== undefined) writer.message(26, message.properties, writeBatchProperties);
  if (message.collection !== undefined) writer.bytes(34, message.collection);
  if (message.vector_bytes !== undefined) writer.bytes(50, message.vector_bytes);
  if (message.vectors !== undefined) for (const item of message.vectors) writer.message(186, item, writeBatchVector);
}

function writeBatchProperties(writer: Writer, message: types.BatchProperties): void {
  if (message.non_ref_properties !== undefined) writer.message(10, message.non_ref_properties, writeStruct);
  if (message.text_array_properties !== undefined) for (const item of message.text_array_properties) writer.message(50, item, writeTextArrayProperty);
}

function writeStruct(writer: Writer, message: types.Struct): void {
  if (message.fields !== undefined) for (const item of message.fields) writer.message(10, item, writeStructField);
}

function writeStructField(writer: Writer, message: types.StructField): void {
  if (message.key !== undefined) writer.bytes(10, message.key);
  if (message.value !== undefined) writer.message(18, message.value, writeStructValue);
}

function writeStructValue(writer: Writer, message: types.StructValue): void {
  if (message.number_value !== undefined) writer.double(17, message.number_value);
  if (message.string_value !== undefined) writer.bytes(26, message.string_value);
}

function writeTextArrayProperty(writer: Writer, message: types.TextArrayProperty): void {
  if (message.values !== undefined) for (const item of message.values) writer.bytes(10, item);
  if (message.prop_name !== undefined) writer.bytes(18, message.prop_name);
}

function writeBatchVector(writer: Writer, message: types.BatchVector): void {
  if (message.name !== undefined) writer.bytes(10, message.name);
  if (message.vector_bytes !== undefined) writer.bytes(26, message.vector_bytes);
}

function readBatchObjectsReply(reader: Reader, end: number): types.BatchObjectsReply {
  const message: types.BatchObjectsReply = { errors: [] };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 18: message.errors.push(readBatchError(reader, reader.end())); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readBatchError(reader: Reader, end: number): types.BatchError {
  const message: types.BatchError = { index: 0, error: "" };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 8: message.index = reader.number(); break;
      case 18: message.error = reader.bytes().toString(); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeBatchDeleteRequest(writer: Writer, message: types.BatchDeleteRequest): void {
  if (message.collection !== undefined) writer.bytes(10, message.collection);
  if (message.filters !== undefined) writer.message(18, message.filters, writeFilters);
  if (message.consistency_level !== undefined) writer.integer(40, {"UNSPECIFIED":0,"ONE":1,"QUORUM":2,"ALL":3}[message.consistency_level]);
}

function readBatchDeleteReply(reader: Reader, end: number): types.BatchDeleteReply {
  const message: types.BatchDeleteReply = { failed: "0" };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 16: message.failed = reader.decimal(true); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeAggregateRequest(writer: Writer, message: types.AggregateRequest): void {
  if (message.collection !== undefined) writer.bytes(10, message.collection);
  if (message.objects_count !== undefined) writer.integer(160, Number(message.objects_count));
  if (message.aggregations !== undefined) for (const item of message.aggregations) writer.message(170, item, writeAggregation);
  if (message.filters !== undefined) writer.message(322, message.filters, writeFilters);
}

function writeAggregation(writer: Writer, message: types.Aggregation): void {
  if (message.property !== undefined) writer.bytes(10, message.property);
  if (message.int !== undefined) writer.message(18, message.int, writeIntegerAggregation);
}

function writeIntegerAggregation(writer: Writer, message: types.IntegerAggregation): void {
  if (message.count !== undefined) writer.integer(8, Number(message.count));
  if (message.sum !== undefined) writer.integer(24, Number(message.sum));
}

function readAggregateReply(reader: Reader, end: number): types.AggregateReply {
  const message: types.AggregateReply = { single_result: noAggregateResult };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 18: message.single_result = readAggregateResult(reader, reader.end()); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readAggregateResult(reader: Reader, end: number): types.AggregateResult {
  const message: types.AggregateResult = { objects_count: "0", aggregations: noAggregatedProperties };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 8: message.objects_count = reader.decimal(true); break;
      case 18: message.aggregations = readAggregatedProperties(reader, reader.end()); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readAggregatedProperties(reader: Reader, end: number): types.AggregatedProperties {
  const message: types.AggregatedProperties = { aggregations: [] };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.aggregations.push(readAggregatedProperty(reader, reader.end())); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readAggregatedProperty(reader: Reader, end: number): types.AggregatedProperty {
  const message: types.AggregatedProperty = { property: "", int: noAggregatedInteger };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.property = reader.bytes().toString(); break;
      case 18: message.int = readAggregatedInteger(reader, reader.end()); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readAggregatedInteger(reader: Reader, end: number): types.AggregatedInteger {
  const message: types.AggregatedInteger = { count: "0", sum: "0" };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 8: message.count = reader.decimal(true); break;
      case 64: message.sum = reader.decimal(true); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

const noProperties = readProperties(new Reader(noBytes), 0);

const noPropertiesResult = readPropertiesResult(new Reader(noBytes), 0);

const noMetadataResult = readMetadataResult(new Reader(noBytes), 0);

const noPropertyValue = readPropertyValue(new Reader(noBytes), 0);

const noAggregatedProperties = readAggregatedProperties(new Reader(noBytes), 0);

const noAggregateResult = readAggregateResult(new Reader(noBytes), 0);

const noAggregatedInteger = readAggregatedInteger(new Reader(noBytes), 0);

export const search: Method<types.SearchRequest, types.SearchReply> = {
  name: "Weaviate Search", path: "/weaviate.v1.Weaviate/Search", write: writeSearchRequest, read: readSearchReply,
};

export const batchObjects: Method<types.BatchObjectsRequest, types.BatchObjectsReply> = {
  name: "Weaviate BatchObjects", path: "/weaviate.v1.Weaviate/BatchObjects", write: writeBatchObjectsRequest, read: readBatchObjectsReply,
};

export const batchDelete: Method<types.BatchDeleteRequest, types.BatchDeleteReply> = {
  name: "Weaviate BatchDelete", path: "/weaviate.v1.Weaviate/BatchDelete", write: writeBatchDeleteRequest, read: readBatchDeleteReply,
};

export const aggregate: Method<types.AggregateRequest, types.AggregateReply> = {
  name: "Weaviate Aggregate", path: "/weaviate.v1.Weaviate/Aggregate", write: writeAggregateRequest, read: readAggregateReply,
};
