// Sends a signed PUT to Azurite: node azure_put.mjs PATH?QUERY BODY
import { createHmac } from "node:crypto";

const [path, body] = process.argv.slice(2);
const account = process.env.AZURE_STORAGE_ACCOUNT_NAME;
const url = new URL(`${process.env.AZURITE_BLOB_STORAGE_URL}/${account}/${path}`);
url.searchParams.sort();
const headers = { "x-ms-date": new Date().toUTCString(), "x-ms-version": "2023-11-03" };
const lines = (pairs) => [...pairs].map(([name, value]) => `${name}:${value}`);
const signed = [
  ...["PUT", "", "", body.length || "", "", "application/xml", "", "", "", "", "", ""],
  ...lines(Object.entries(headers)),
  `/${account}${url.pathname}`,
  ...lines(url.searchParams),
];
const key = Buffer.from(process.env.AZURE_STORAGE_ACCOUNT_KEY, "base64");
const signature = createHmac("sha256", key).update(signed.join("\n")).digest("base64");
headers.authorization = `SharedKey ${account}:${signature}`;
headers["content-type"] = "application/xml";
const response = await fetch(url, { method: "PUT", headers, body });
if (!response.ok) throw new Error(await response.text());
