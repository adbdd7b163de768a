export { type CallOptions, type CheckOptions, Client, type ClientOptions } from "./client.js";
export type { Fetch } from "./connection.js";
export type { Decision, Obligation, Provenance } from "./decision.js";
export type { Endpoint } from "./endpoint.js";
export { CannotDecideError, DeniedError, type Failure, FilterError } from "./errors.js";
export type { Clause, Filter, Test } from "./filter.js";
export { type Decimal, decimal, type Properties, type Value } from "./json.js";
export type { Action, Check, Consistency, Resource, Subject } from "./request.js";
