// Calls to the server: transport, errors, the shared read point and query hooks.
export { type Problem, type ProblemKind, problemOf } from "./problem";
export { queryClient, useLoad, useRead, useRpc, useWrite, write } from "./queries";
export { type ReadPoint, readAt, refresh, useReadPoint } from "./readPoint";
export { call, collect, newId, request, setReauthenticator, stream } from "./transport";
