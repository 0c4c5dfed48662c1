// The server's errors and warnings in the user's language.
import { useCallback } from "react";
import type { Diagnostic, ErrorDetail } from "@/api/gen/tagma/common/v1/error_pb";
import { problemOf } from "@/api/problem";
import { reasons, translateDiagnostic } from "./diagnostics";
import { type Language, useLanguage } from "./language";
import { sentenceIn } from "./sentences";
import { defineTexts } from "./texts";

const en = {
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

type Detail = ErrorDetail | Diagnostic;

/** `error` is what a call threw, or the English text of a problem inside a response. */
export function errorText(language: Language, error: unknown, given?: Detail): string {
  const problem = problemOf(error);
  const detail = given ?? problem.detail;
  const t = useKinds.in(language);
  if (problem.kind === "offline") return t("offline");
  if (language === "en") return problem.message || t(problem.kind);
  const diagnostic = detail && "id" in detail ? detail : detail?.diagnostic;
  const translated = (diagnostic && translateDiagnostic(diagnostic)) ?? reasons[problem.reason];
  if (translated) return translated;
  // Errors of the console itself are already in the user's language.
  return problem.remote ? `${t(problem.kind)}：${problem.message}` : problem.message;
}

export function useErrorText(): (error: unknown, detail?: Detail) => string {
  const language = useLanguage();
  return useCallback((error, detail) => errorText(language, error, detail), [language]);
}

export interface WithWarnings {
  warnings: readonly string[];
  warningDetails?: readonly Diagnostic[];
}

export function useWarningTexts(): (response: WithWarnings | undefined) => string[] {
  const [text, language] = [useErrorText(), useLanguage()];
  return useCallback(
    (response) =>
      response?.warnings.map((warning, index) =>
        text(
          language === "zh" ? sentenceIn(language, warning) : warning,
          response.warningDetails?.[index],
        ),
      ) ?? [],
    [text, language],
  );
}
