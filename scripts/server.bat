@echo off
rem Runs one Lockstep server, or sends a command to a running one: see --help, and docs\setup\windows.md.
rem No path may stand inside a block, which a parenthesis in the path would end.
setlocal DisableDelayedExpansion
set "LOCKSTEP_NODE=%~dp0..\bin\node.exe"
if not exist "%LOCKSTEP_NODE%" for %%n in (node.exe) do set "LOCKSTEP_NODE=%%~$PATH:n"
if not defined LOCKSTEP_NODE goto no_node
if not exist "%~dp0..\dist\cli\main.js" goto not_built
set "LOCKSTEP_SCRIPT=%~0"
"%LOCKSTEP_NODE%" "%~dp0..\dist\cli\main.js" server %*
exit /b %errorlevel%

:no_node
echo server.bat: there is no node on the PATH; install Node.js 26>&2
exit /b 1

:not_built
echo server.bat: the program is not built; run npm ci in "%~dp0..">&2
exit /b 1
