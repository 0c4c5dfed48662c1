// The template of a tracked link.

/** The typed address as a URL that a template can quote, unless it is none. */
export function linkTarget(typed: string): string | undefined {
  const text = typed.trim();
  if (/[\s{}]/.test(text)) return undefined;
  try {
    const url = new URL(text.includes("://") ? text : `https://${text}`);
    const isWeb = ["http:", "https:"].includes(url.protocol) && url.hostname.includes(".");
    return isWeb ? url.href.replaceAll("'", "%27").replaceAll("\\", "%5C") : undefined;
  } catch {
    return undefined;
  }
}

/** With `onlyCode`, the template gives the part after the last slash. */
export const linkTemplate = (url: string, onlyCode: boolean) =>
  `{{ link('${url}')${onlyCode ? " | split('/') | last" : ""} }}`;
