# The build looks for packages in node_modules. No package needs an install script (see .npmrc).
nodeLinker: node-modules
enableScripts: false
