@echo off
rem Tests Lockstep on this machine, and shows what it has checked. Options go to server.bat.
"%~dp0..\bin\node.exe" "%~dp0windows-test\main.mjs" %*
exit /b %errorlevel%
