// Builds the console into `dist`, and serves it in development beside a running `tagma up`.
import { fileURLToPath } from "node:url";
import react from "@vitejs/plugin-react";
import { defineConfig } from "vite";

// The server rejects a foreign `Origin`, so the proxy must keep the `Host` header.
const server = { target: process.env.TAGMA_HTTP ?? "http://127.0.0.1:7780", changeOrigin: false };

export default defineConfig({
  base: "./",
  plugins: [react()],
  resolve: { alias: { "@": fileURLToPath(new URL("src", import.meta.url)) } },
  server: { host: "127.0.0.1", proxy: { "^/(api/|auth/|download/|v1/|sa[.?])": server } },
  build: {
    target: "es2023",
    assetsInlineLimit: 0,
    cssCodeSplit: false,
    chunkSizeWarningLimit: 1000,
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
    rolldownOptions: {
      // "use client" and the like mean nothing in a browser bundle.
      onLog: (level, log, report) => log.code !== "MODULE_LEVEL_DIRECTIVE" && report(level, log),
      // The server puts one digest in front of all names. Without hashes, a rebuild changes only
      // the files whose sources changed.
      output: {
        entryFileNames: "[name].js",
        chunkFileNames: ({ facadeModuleId }) =>
          `${/features\/([\w-]+)\/Screen/.exec(facadeModuleId ?? "")?.[1] ?? "[name]"}.js`,
        codeSplitting: {
          groups: [
            // The libraries that every page needs compress better as one file. It runs first.
            { name: "vendor", test: /node_modules|app.polyfills/, tags: ["$initial"] },
            // Otherwise every icon is a request of its own.
            { name: "icons", test: /node_modules.lucide-react/ },
          ],
        },
        assetFileNames: "[name][extname]",
      },
    },
  },
});
