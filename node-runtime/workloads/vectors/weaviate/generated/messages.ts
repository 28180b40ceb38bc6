// Generated from ../weaviate.proto by `npm run generate`.

export interface SearchRequest {
  collection?: string;
  consistency_level?: "UNSPECIFIED" | "ONE" | "QUORUM" | "ALL";
  properties?: PropertiesRequest;
  metadata?: MetadataRequest;
  limit?: number;
  /** Lists the objects with greater UUIDs. It cannot be combined with a filter. */
  after?: string;
  sort_by?: readonly SortBy[];
  filters?: Filters;
  bm25_search?: BM25;
  near_vector?: NearVector;
  uses_127_api?: boolean;
}

export interface PropertiesRequest {
  non_ref_properties?: readonly string[];
}

export interface MetadataRequest {
  uuid?: boolean;
  vector?: boolean;
  distance?: boolean;
  score?: boolean;
}

export interface SortBy {
  ascending?: boolean;
  path?: readonly string[];
}

export interface Filters {
  operator?: "UNSPECIFIED" | "EQUAL" | "GREATER_THAN" | "AND" | "OR" | "CONTAINS_ANY" | "NOT";
  filters?: readonly Filters[];
  value_text?: string;
  value_text_array?: TextArray;
  target?: FilterTarget;
}

export interface TextArray {
  values?: readonly string[];
}

export interface FilterTarget {
  property?: string;
}

export interface BM25 {
  query?: string;
  properties?: readonly string[];
  search_operator?: SearchOperatorOptions;
}

export interface SearchOperatorOptions {
  operator?: "UNSPECIFIED" | "AND";
}

export interface NearVector {
  vector_bytes?: Uint8Array | string;
  targets?: Targets;
}

export interface Targets {
  target_vectors?: readonly string[];
}

export interface SearchReply {
  results: SearchResult[];
}

export interface SearchResult {
  properties: PropertiesResult;
  metadata: MetadataResult;
}

export interface PropertiesResult {
  non_ref_props: Properties;
}

export interface Properties {
  fields: Property[];
}

export interface Property {
  key: string;
  value: PropertyValue;
}

export interface PropertyValue {
  text_value: string;
}

export interface MetadataResult {
  id: string;
  distance: number;
  score: number;
  vector_bytes: Buffer;
  vectors: NamedVector[];
}

export interface NamedVector {
  vector_bytes: Buffer;
}

export interface BatchObjectsRequest {
  objects?: readonly BatchObject[];
  consistency_level?: "UNSPECIFIED" | "ONE" | "QUORUM" | "ALL";
}

export interface BatchObject {
  uuid?: string;
  properties?: BatchProperties;
  collection?: string;
  vector_bytes?: Uint8Array | string;
  vectors?: readonly BatchVector[];
}

export interface BatchProperties {
  non_ref_properties?: Struct;
  text_array_properties?: readonly TextArrayProperty[];
}

export interface Struct {
  fields?: readonly StructField[];
}

export interface StructField {
  key?: string;
  value?: StructValue;
}

export interface StructValue {
  number_value?: number;
  string_value?: string;
}

export interface TextArrayProperty {
  values?: readonly string[];
  prop_name?: string;
}

export interface BatchVector {
  name?: string;
  vector_bytes?: Uint8Array | string;
}

export interface BatchObjectsReply {
  errors: BatchError[];
}

export interface BatchError {
  index: number;
  error: string;
}

export interface BatchDeleteRequest {
  collection?: string;
  filters?: Filters;
  consistency_level?: "UNSPECIFIED" | "ONE" | "QUORUM" | "ALL";
}

export interface BatchDeleteReply {
  failed: string;
}

export interface AggregateRequest {
  collection?: string;
  objects_count?: boolean;
  aggregations?: readonly Aggregation[];
  filters?: Filters;
}

export interface Aggregation {
  property?: string;
  int?: IntegerAggregation;
}

export interface IntegerAggregation {
  count?: boolean;
  sum?: boolean;
}

export interface AggregateReply {
  single_result: AggregateResult;
}

export interface AggregateResult {
  objects_count: string;
  aggregations: AggregatedProperties;
}

export interface AggregatedProperties {
  aggregations: AggregatedProperty[];
}

export interface AggregatedProperty {
  property: string;
  int: AggregatedInteger;
}

export interface AggregatedInteger {
  count: string;
  sum: string;
}
