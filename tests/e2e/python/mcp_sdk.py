"""Uses Tagma's MCP server as an assistant would, through the official SDK.

Arguments: the console's URL, the `tagma` binary, the gRPC endpoint and a token file. Prints the
saved drafts as JSON: one per transport, with and without the handshake of older clients.
"""

import asyncio
import json
import sys
from pathlib import Path
from typing import Any, Literal

import httpx2
from mcp import Client, StdioServerParameters
from mcp.client.streamable_http import streamable_http_client

MODES: dict[Literal["auto", "legacy"], bool] = {"auto": True, "legacy": False}
FIRST_VERSION_WITHOUT_SESSIONS = "2026-07-28"


async def call(client: Client, tool: str, **arguments: object) -> Any:
    result = await client.call_tool(tool, arguments)
    assert not result.is_error, result
    return result.structured_content


async def build_audience(client: Client, console: str, is_stateless: bool) -> Any:
    assert (client.protocol_version >= FIRST_VERSION_WITHOUT_SESSIONS) == is_stateless
    tools = (await client.list_tools()).tools
    writing = [t.name for t in tools if not (t.annotations and t.annotations.read_only_hint)]
    assert (len(tools), writing) == (13, ["save_draft_audience"]), tools
    assert "INTERVAL" in (await call(client, "segment_language"))["guide"]

    found = await call(client, "search_tags", query="90天没到店的上海高价值客户")
    by_kind = {tag["kind"]: tag["name"] for tag in found["tags"]}
    conditions = f"{by_kind['int']} >= 5000 AND {by_kind['timestamp']} < now() - INTERVAL '90 days'"
    guess = f"{by_kind['category']} = 'Shanghai' AND {conditions}"
    assert (await client.call_tool("count_audience", {"expression": f"{guess} AND"})).is_error
    counted = await call(client, "count_audience", expression=guess)
    assert counted["count"] == 0, counted
    (unknown,) = counted["unknown_values"]

    corrected = guess.replace(unknown["value"], unknown["nearest"][0]["value"])
    counted = await call(client, "count_audience", expression=corrected)
    draft = await call(client, "save_draft_audience", expression=corrected, title="上海沉睡高价值")
    assert draft["count"] == counted["count"], draft
    assert draft["link"].startswith(f"{console}/audience-builder#edit=draft_"), draft
    return draft


async def main(console: str, binary: str, endpoint: str, token_file: str) -> None:
    headers = {"Authorization": f"Bearer {Path(token_file).read_text()}"}
    flags = ["--endpoint", endpoint, "--token-file", token_file, "--console-url", console]
    command = StdioServerParameters(command=binary, args=["mcp", *flags])
    drafts = []
    for mode, is_stateless in MODES.items():
        async with httpx2.AsyncClient(headers=headers, timeout=60, trust_env=False) as http:
            over_http = streamable_http_client(f"{console}/mcp", http_client=http)
            async with Client(over_http, mode=mode) as client:
                drafts.append(await build_audience(client, console, is_stateless))
        async with Client(command, mode=mode) as client:
            drafts.append(await build_audience(client, console, is_stateless))
    print(json.dumps(drafts))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
