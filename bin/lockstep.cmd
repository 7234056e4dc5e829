@echo off
rem The command lockstep on Windows, with the Node of the zip or else that on the PATH.
rem No path may stand inside a block, which a parenthesis in the path would end.
setlocal DisableDelayedExpansion
set "LOCKSTEP_NODE=%~dp0node.exe"
if not exist "%LOCKSTEP_NODE%" for %%n in (node.exe) do set "LOCKSTEP_NODE=%%~$PATH:n"
if not defined LOCKSTEP_NODE goto no_node
if not exist "%~dp0..\dist\cli\main.js" goto not_built
"%LOCKSTEP_NODE%" "%~dp0..\dist\cli\main.js" %*
exit /b %errorlevel%

:no_node
echo lockstep: there is no node on the PATH; install Node.js 26>&2
exit /b 1

:not_built
echo lockstep: the program is not built; run npm ci in "%~dp0..">&2
exit /b 1
