// Mantine's theme, expressed in the tokens of `tokens.css`.
import { type CSSVariablesResolver, createTheme, type MantineColorsTuple } from "@mantine/core";

const mix = (token: string, percent: number) =>
  `color-mix(in srgb, var(--${token}) ${percent}%, var(--surface))`;

// Mantine's dark components read these shades directly.
const dark: MantineColorsTuple = [
  "var(--text)",
  "var(--text)",
  "var(--text-dimmed)",
  "var(--text-dimmed)",
  "var(--border-strong)",
  "var(--surface-hover)",
  "var(--surface-raised)",
  "var(--surface)",
  "var(--surface-sunken)",
  "var(--surface-sunken)",
];

export const theme = createTheme({
  primaryColor: "indigo",
  fontFamily:
    'var(--latin-fonts), "PingFang SC", "Microsoft YaHei", "Noto Sans CJK SC", system-ui, sans-serif',
  fontFamilyMonospace:
    'ui-monospace, "SF Mono", Menlo, Consolas, "DejaVu Sans Mono", "PingFang SC", "Microsoft YaHei", "Noto Sans CJK SC", monospace',
  fontSizes: { xs: "12px", sm: "14px", md: "14px", lg: "16px", xl: "20px" },
  lineHeights: { xs: "1.5", sm: "1.5715", md: "1.5715", lg: "1.5", xl: "1.4" },
  headings: {
    fontWeight: "600",
    sizes: {
      h1: { fontSize: "20px", lineHeight: "28px" },
      h2: { fontSize: "16px", lineHeight: "24px" },
      h3: { fontSize: "14px", lineHeight: "22px" },
      h4: { fontSize: "14px", lineHeight: "22px" },
    },
  },
  spacing: { xs: "8px", sm: "12px", md: "16px", lg: "24px", xl: "32px" },
  radius: { xs: "2px", sm: "4px", md: "6px", lg: "8px", xl: "16px" },
  defaultRadius: "md",
  cursorType: "pointer",
  respectReducedMotion: true,
  components: {
    ActionIcon: { defaultProps: { variant: "subtle", color: "gray" } },
    Badge: { defaultProps: { variant: "light", radius: "sm" } },
    Menu: { defaultProps: { position: "bottom-end", withInitialFocusPlaceholder: false } },
    SegmentedControl: { defaultProps: { withItemsBorders: false } },
    Tooltip: {
      defaultProps: {
        openDelay: 300,
        fz: "xs",
        events: { hover: true, focus: true, touch: false },
      },
    },
  },
});

/** The variables behind the `filled`, `light`, `subtle` and `outline` variants of one colour. */
function variants(color: string, text: string, soft: string, fill: string) {
  const name = `--mantine-color-${color}`;
  return {
    [`${name}-text`]: `var(--${text})`,
    [`${name}-filled`]: `var(--${fill})`,
    [`${name}-filled-hover`]: `color-mix(in srgb, var(--${fill}) 88%, black)`,
    [`${name}-light`]: `var(--${soft})`,
    [`${name}-light-hover`]: color === "gray" ? `var(--${soft})` : mix(text, 14),
    [`${name}-light-color`]: `var(--${text})`,
    [`${name}-outline`]: `var(--${text})`,
  };
}

const shared = {
  "--mantine-color-body": "var(--surface)",
  "--mantine-color-text": "var(--text)",
  "--mantine-color-dimmed": "var(--text-dimmed)",
  "--mantine-color-placeholder": "var(--text-dimmed)",
  "--mantine-color-anchor": "var(--accent-text)",
  "--mantine-color-error": "var(--danger)",
  "--mantine-color-default": "var(--surface)",
  "--mantine-color-default-hover": "var(--surface-hover)",
  "--mantine-color-default-color": "var(--text)",
  "--mantine-color-default-border": "var(--border-strong)",
  ...variants("indigo", "accent-text", "accent-soft", "accent"),
  ...variants("red", "danger", "danger-soft", "danger-fill"),
  ...variants("yellow", "warning", "warning-soft", "warning"),
  ...variants("green", "success", "success-soft", "success"),
  ...variants("gray", "text-dimmed", "surface-hover", "text-dimmed"),
};

export const cssVariables: CSSVariablesResolver = () => ({
  variables: {},
  light: {
    ...shared,
    "--mantine-color-gray-0": "var(--surface-sunken)",
    "--mantine-color-gray-1": "var(--surface-hover)",
    "--mantine-color-gray-2": "var(--border)",
    "--mantine-color-gray-3": "var(--border)",
    "--mantine-color-gray-4": "var(--border-strong)",
    "--mantine-color-gray-6": "var(--text-dimmed)",
  },
  dark: {
    ...shared,
    ...Object.fromEntries(dark.map((value, shade) => [`--mantine-color-dark-${shade}`, value])),
    // The default is the colour of dialogs, where a disabled button would have no shape.
    "--mantine-color-disabled": "var(--border)",
  },
});
