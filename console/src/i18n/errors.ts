// The server's errors and warnings in the user's language.
import { useCallback, useEffect, useSyncExternalStore } from "react";
import type { Diagnostic, ErrorDetail } from "@/api/gen/tagma/common/v1/error_pb";
import { kindNamed, problemOf } from "@/api/problem";

import { type Language, useLanguage } from "./language";

import { defineTexts } from "./texts";

const en = {
  warning: "Warning",
  offline: "The server cannot be reached. Your changes are kept.",
  invalid: "The input is not valid",
  not_found: "Not found",
  already_exists: "This already exists",
  conflict: "This conflicts with the current state",
  not_leader: "The cluster is electing a leader",
  unavailable: "The service is temporarily unavailable",
  timeout: "The request timed out and its outcome is unknown",
  exhausted: "A limit was reached",
  expired: "This snapshot of the data has expired",
  incompatible: "The server does not support this yet",
  corrupt: "Stored data is corrupt",
  internal: "An internal error occurred",
  unauthenticated: "Authentication failed",
  permission_denied: "You do not have permission",
};

const useKinds = defineTexts("errors", en, {
  warning: "提示",
  offline: "无法连接服务器，已填写的内容不会丢失。",
  invalid: "输入有误",
  not_found: "未找到",
  already_exists: "已存在",
  conflict: "与当前状态冲突",
  not_leader: "集群正在选主，请稍后重试",
  unavailable: "服务暂时不可用，请稍后重试",
  timeout: "请求超时，结果未知",
  exhausted: "已达到限额",
  expired: "该数据快照已过期，请刷新",
  incompatible: "服务器版本不支持此操作",
  corrupt: "存储的数据已损坏，请联系管理员",
  internal: "发生内部错误",
  unauthenticated: "身份验证失败",
  permission_denied: "没有权限",
});

/** Chinese for the `reason` of an error that has no message ID. */
const REASONS: Record<string, string | undefined> = {
  queue_full: "服务器繁忙，请稍后重试",
  disk_full: "服务器磁盘空间不足，暂时无法写入",
  credentials_missing: "请先登录",
  credentials_invalid: "用户名或密码不正确",
  token_expired: "登录已过期，请重新登录",
  token_revoked: "登录已失效，请重新登录",
  login_throttled: "登录失败次数过多，请稍后重试",
};

type Translator = (language: Language, diagnostic: Diagnostic) => string | undefined;

let translate: Translator | undefined;
let loading: Promise<void> | undefined;
const listeners = new Set<() => void>();

/** Fetches the texts of the message IDs, which are too many for the first load. */
export function loadMessages(): Promise<void> {
  loading ??= import("./diagnostics").then(
    (loaded) => {
      translate = loaded.translate;
      for (const listener of listeners) listener();
    },
    () => {
      loading = undefined;
    },
  );
  return loading;
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** The user's language, and a value that changes once the texts have arrived. */
function useMessages(): [Language, Translator | undefined] {
  useEffect(() => void loadMessages(), []);
  const current = () => translate;
  return [useLanguage(), useSyncExternalStore(subscribe, current, current)];
}

type Detail = ErrorDetail | Diagnostic;

/** `error` is what a call threw, or the English text of a problem inside a response. */
export function errorText(
  language: Language,
  error: unknown,
  given?: Detail,
  translator = translate,
): string {
  const problem = problemOf(error);
  const detail = given ?? problem.detail;
  const t = useKinds.in(language);
  if (problem.kind === "offline") return t("offline");
  if (language === "en") return problem.message || t(problem.kind);
  const [full, diagnostic] =
    detail && "kind" in detail ? [detail, detail.diagnostic] : [undefined, detail];
  const translated =
    (diagnostic && translator?.(language, diagnostic)) ?? REASONS[full?.reason ?? ""];
  if (translated) return translated;
  const kind = problem.remote ? problem.kind : kindNamed(full?.kind);
  // Errors of the console itself are already in the user's language.
  return kind ? `${t(kind)}：${problem.message}` : problem.message;
}

export function useErrorText(): (error: unknown, detail?: Detail) => string {
  const [language, translator] = useMessages();
  return useCallback(
    (error, detail) => errorText(language, error, detail, translator),
    [language, translator],
  );
}

/** A text of a response, with the diagnostic beside it. Without a known ID it is shown as it is. */
export function useMessageText(): (english: string, detail: Diagnostic | undefined) => string {
  const [language, translator] = useMessages();
  return useCallback(
    (english, detail) => (detail && translator?.(language, detail)) ?? english,
    [language, translator],
  );
}

export interface WithWarnings {
  warnings: readonly string[];
  /** Absent for the console's own warnings. */
  warningDetails?: readonly (Diagnostic | undefined)[];
}

export function useWarningTexts(): (response: WithWarnings | undefined) => string[] {
  const [language, translator] = useMessages();
  return useCallback(
    (response) =>
      response?.warnings.map((warning, index) => {
        if (language === "en" || !response.warningDetails) return warning;
        const detail = response.warningDetails[index];
        return (
          (detail && translator?.(language, detail)) ??
          `${useKinds.in(language)("warning")}：${warning}`
        );
      }) ?? [],
    [language, translator],
  );
}
